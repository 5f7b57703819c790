"""Plug-ins of the first release: their base classes took no arguments, and `ballots` other names."""

from __future__ import annotations

import inspect
from functools import cache
from typing import Any


class _OldBase:
    def __init__(self, config: Any = None, streams: Any = None) -> None:
        self._config = config
        self._streams = streams


@cache
def old_base_class(current: type[Any]) -> type[Any]:
    """Return a class as old plug-ins inherit from it. Most classes are unchanged."""

    def ballots(self: Any, opinion: Any, *, own: Any, by_liar: Any, luck: Any) -> Any:
        return current.ballots(self, opinion, own=own, by_malicious=by_liar, uniforms=luck)

    is_adversary = hasattr(current, "ballots")
    if not is_adversary and current.__name__ != "Detector":
        return current
    return type(current.__name__, (_OldBase, current), {"ballots": ballots} if is_adversary else {})


def current_adversary(adversary: Any) -> Any:
    """Return an adversary whose `ballots` takes today's arguments."""
    names = inspect.signature(adversary.ballots).parameters.keys()
    is_old = isinstance(adversary, _OldBase) or names & {"by_liar", "luck"}
    is_current = names & {"by_malicious", "uniforms"}
    return _OldAdversary(adversary) if is_old and not is_current else adversary


class _OldAdversary:
    def __init__(self, adversary: Any) -> None:
        self.supporting_flows = adversary.supporting_flows
        self._ballots = adversary.ballots

    def ballots(self, opinion: Any, *, own: Any, by_malicious: Any, uniforms: Any) -> Any:
        return self._ballots(opinion, own=own, by_liar=by_malicious, luck=uniforms)

"""Ask for many quick runs at once. Switching between two processes takes a third of a millisecond.

Only a stateless function allows that. If anything is unusual, the answers are dropped, and each run
is executed by itself, with its own output, error and time limit.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from itertools import chain, islice, takewhile
from typing import Any

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.model_interface.simulation import Replicate
from quorumlab.sim_core.models.external.pool import Host, running_host
from quorumlab.sim_core.models.external.request import request_for
from quorumlab.sim_core.models.external.settings import ExternalSettings, isolation_of

QUICK_SECONDS = 0.005
QUICK_RUNS = 3
"""Runs in a row that must have been quick."""
MAX_RUNS = 50
MAX_SECONDS = 1.0


def look_ahead(
    upcoming: Iterable[tuple[ExternalSettings, Replicate]], poll: Callable[[], object]
) -> None:
    """Get the answers of the next runs, unless the first one has its answer, or may take long."""
    runs = iter(upcoming)
    if (first := next(runs, None)) is None or (host := running_host(first[0])) is None:
        return
    if host.n_quick < QUICK_RUNS or not host.may_look_ahead or _key(*first) in host.answers:
        return
    description = host.description

    def fits(run: tuple[ExternalSettings, Replicate]) -> bool:
        settings = run[0]
        is_plain = description.get("is_stateless") and settings.binding and not settings.classes
        is_plain = is_plain and not (settings.parameter_file or settings.templates)
        return (
            bool(is_plain)
            and running_host(settings) is host
            and isolation_of(settings, description) == "none"
        )

    chosen = list(takewhile(fits, islice(chain([first], runs), MAX_RUNS)))
    requests = [request_for(settings, replicate, host, "none") for settings, replicate in chosen]
    answers = _ask(host, requests, poll) if len(chosen) > 1 else []
    # Holding on to the settings keeps their id from being reused.
    host.answers = {
        _key(*run): (run[0], answer) for run, answer in zip(chosen, answers, strict=False)
    }


def take_answer(
    host: Host, settings: ExternalSettings, replicate: Replicate
) -> dict[str, Any] | None:
    """Return the last response of a run, if it was executed ahead."""
    found = host.answers.pop(_key(settings, replicate), None)
    return found and found[1]


def note_time(host: Host, seconds: float) -> None:
    """Note how long a run has taken."""
    host.n_quick = host.n_quick + 1 if seconds < QUICK_SECONDS else 0


def _key(settings: ExternalSettings, replicate: Replicate) -> tuple[int, int, int]:
    return id(settings), replicate.seed, replicate.number


def _ask(
    host: Host, requests: list[dict[str, Any]], poll: Callable[[], object]
) -> list[dict[str, Any]]:
    """Return the answers to the first requests, or to none."""
    end = time.monotonic() + MAX_SECONDS

    def check() -> None:
        poll()
        if time.monotonic() > end:
            raise ModelFailed("a run is not quick")

    try:
        process = host.process()
        (response,) = process.ask({"several": requests}, check)
    except ModelFailed:  # the run will say so itself
        host.may_look_ahead = False
        return []
    host.may_look_ahead = not process.printed(1)
    return list(response["answers"]) if host.may_look_ahead else []

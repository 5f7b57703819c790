"""Name an experiment after the *Run Name* of the form that has started it.

"Quota, 2nd try" becomes the experiment `Quota-2nd-try`. Prefect lets many flow runs share a name, so
the next one gets `Quota-2nd-try-2`, and no finished result changes.

A name that Prefect has generated names nothing. Prefect does not record who has named a flow run, so
such a name is known by its words. Prefect makes them in two places:

- its server, for schedules and programs: `ruby-otter`
- its form: `Sleek-Asp`

The words are looked up in Prefect's own lists, because a pattern alone would take `beta-sweep` for
generated.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any

import prefect
from coolname.data import config as word_lists
from prefect.runtime import flow_run

from quorumlab.flows.config.overrides import as_name
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.extensions import MAX_NAME
from quorumlab.sim_core.ledger.snapshot import accepting_snapshot
from quorumlab.sim_core.system.folders.workspace import open_workspace

PAGES = Path(prefect.__file__).parent / "server"
FORM_SCRIPTS = "ui-v2/assets/deployment_._id.run-*.js"


def given_name() -> str | None:
    """Return the name that somebody has given the current flow run, in the letters of an experiment's."""
    name = flow_run.name or ""
    if not name or is_generated(name):
        return None
    plain = as_name(name)
    if plain == "x" and "x" not in name:  # none of its signs is allowed
        return None
    return plain[:MAX_NAME]


def is_generated(name: str) -> bool:
    """Return whether Prefect could have made up the name of a flow run.

    >>> [is_generated(name) for name in ("ruby-otter", "Sleek-Asp")]
    [True, True]
    >>> [is_generated(name) for name in ("small-fleet", "Small-Fleet", "beta-sweep")]
    [False, False, False]
    """
    first, _, rest = name.partition("-")
    if first in _server_words("adj_any") and rest in _server_words("subj"):
        return True
    if first.istitle() and rest:
        adjectives = _page_words("Sleek")
        return first in adjectives and rest in _page_words("Aardvark")
    return False


def _server_words(kind: str) -> set[str]:
    entry: Any = word_lists[kind]
    return set(entry.get("words", ())).union(*map(_server_words, entry.get("lists", ())))


def _page_words(member: str) -> set[str]:
    """Return the list of words in Prefect's scripts that has a member.

    A script has a short list as [`a`,`b`], and a long one as `a.b`.split(`.`).
    """
    for file in PAGES.glob(FORM_SCRIPTS):
        script = file.read_text("utf-8")
        for found in re.finditer(f"[`.]{member}[`.]", script):
            begin = script.rfind("=", 0, found.start())
            end = found.end()
            words = re.match(r"=\[?`(.*?)`(?:\]|\.split)", script[begin : end + 100_000])
            if words is not None:
                return set(re.split(r"`,`|\.", words[1]))
    return set()


@contextmanager
def free_name(workspace: Path, wanted: str) -> Iterator[str]:
    """Yield a name that no experiment has, and keep other flow runs from taking it during the block.

    Raises:
        WorkspaceError: the workspace cannot be used.
    """
    import fcntl  # Windows has none

    place = open_workspace(workspace)
    locks = place.folder / "flow_runs"
    locks.mkdir(exist_ok=True)
    for number in count(1):
        ending = "" if number == 1 else f"-{number}"
        name = wanted[: MAX_NAME - len(ending)] + ending
        with (locks / f"{name.lower()}.lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            taken = set()
            if place.has_ledger:
                with accepting_snapshot(), opened(place.folder) as (_, ledger):
                    taken = {each.name.lower() for each in ledger.experiments()}
            if name.lower() not in taken:  # some disks ignore case
                yield name
                return

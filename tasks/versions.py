"""Tell the user which version of a project an experiment runs, and what reuse rests on."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import PurePath
from typing import Any

from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.messages import listed
from quorumlab.sim_core.versions.fingerprints import MAX_FILES
from quorumlab.sim_core.versions.store import changed_files, version_of


def version_notes(ledger: Ledger, name: str) -> Iterator[str]:
    """Yield the notes on an experiment that was just registered. Only a user's model has any."""
    config = find_experiment(ledger, name).config
    if (version := version_of(ledger.workspace, config)) is None:
        return
    if version.is_partial:
        yield (
            f"{version.root} has more than {MAX_FILES:,} files or 1 GiB, so only the files that the "
            "model imports, names or opens are checked before reuse. Add others with inputs=[GLOB]"
        )
    if any(run.steps for run in ledger.runs_of(name)):
        yield (
            "stored runs have the same code, data and libraries. If an environment variable, a "
            "database or a URL has changed, use fresh=true"
        )
        return
    others = (each for each in ledger.experiments() if each.name != name)
    last = next((each for each in others if _program(each.config) == _program(config)), None)
    if last is not None and (changes := changed_files(ledger.workspace, last.config, config)):
        yield f"new version of the model since {last.name}: {listed(changes)}"


def _program(config: Mapping[str, Any]) -> str:
    return PurePath(config.get("program") or "").name

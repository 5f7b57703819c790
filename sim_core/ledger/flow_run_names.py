"""Find an experiment by the name that Prefect shows for the flow run that has started it."""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.system.folders.workspace import write_whole


def note_flow_run(ledger: Ledger, name: str, experiment: Experiment) -> None:
    """Record when a flow run's experiment began. That stays if it is set aside under another name."""
    write_whole(_file(ledger, name), repr(experiment.created_at))


def experiment_called(ledger: Ledger, name: str) -> str:
    """Return the name of a flow run's experiment. Any other name is returned as it is."""
    file = _file(ledger, name)
    if ledger.has_experiment(name) or not file.is_file():
        return name
    began = file.read_text("ascii", "replace")
    return next((e.name for e in ledger.experiments() if repr(e.created_at) == began), name)


def _file(ledger: Ledger, name: str) -> Path:
    return ledger.workspace / "flow_runs" / content_hash(ascii(name))[:24]

"""Rebuild the plan of an experiment from the ledger."""

from __future__ import annotations

from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.runs.plan import Plan


def stored_plan(ledger: Ledger, experiment: Experiment) -> Plan:
    """Return the plan of an experiment, including every replicate in the ledger."""
    rows = ledger.runs_of(experiment.name)
    config, points = stored_points(experiment)
    config = config.model_copy(update={"workspace": ledger.workspace})
    method = method_of(config)
    return method.plan(method.stored_round(points, rows))

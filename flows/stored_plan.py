"""Rebuild the plan of an experiment from the ledger."""

from __future__ import annotations

from collections import Counter

from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.methods.history import Round
from quorumlab.sim_core.runs.draws import DRAWN
from quorumlab.sim_core.runs.plan import Plan


def stored_plan(ledger: Ledger, experiment: Experiment) -> Plan:
    """Return the plan of an experiment, including every replicate in the ledger."""
    rows = ledger.runs_of(experiment.name)
    replicates = Counter(row.point for row in rows)
    counts = [replicates[index] for index in range(len(experiment.points))]
    config, points = stored_points(experiment)
    config = config.model_copy(update={"workspace": ledger.workspace})
    method = method_of(config)
    if method.is_sample:
        return method.plan(Round(points, counts))
    draws = {row.replicate: row.config[DRAWN] for row in rows}
    return method.plan(Round(points, draws=[draws.get(n, {}) for n in range(max(draws) + 1)]))

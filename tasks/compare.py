"""The stage `compare`: what the study has found."""

from __future__ import annotations

from dataclasses import replace

from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.methods.conclusion import findings_of
from quorumlab.sim_core.methods.history import History
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session


def compare_points(session: Session, outcome: Outcome, search: object = None) -> Outcome:
    """Return the outcome with the findings of its method.

    `search` is ignored: the configuration says whether it is one.
    """
    del search
    with session.stage("compare", "analysing the results"):
        experiment = session.experiment()  # another command may have changed it since it was read
        experiment.state = outcome.state
        experiment.points = outcome.results.point_descriptions
        so_far = History(session.ledger, experiment, outcome.results)
        return replace(outcome, conclusion=findings_of(method_of(session.config), so_far))

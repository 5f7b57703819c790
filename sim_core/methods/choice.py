"""The one place where the kind of a study is chosen."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.methods.base import Method
from quorumlab.sim_core.methods.calibration.method import CalibrationMethod
from quorumlab.sim_core.methods.search.method import SearchMethod
from quorumlab.sim_core.methods.sensitivity.method import SensitivityMethod
from quorumlab.sim_core.methods.sweep.method import SweepMethod
from quorumlab.sim_core.methods.until.method import UntilMethod
from quorumlab.sim_core.runs.plan import Plan, Point

METHODS: list[type[Method]] = [CalibrationMethod, SearchMethod, SensitivityMethod, SweepMethod]
"""The first one that applies is taken."""


def method_of(config: ExperimentConfig) -> Method:
    """Return the method of a study. Any fixed design can get replicates until its answer is known."""
    method = next(kind for kind in METHODS if kind.applies_to(config))(config)
    is_open = UntilMethod.applies_to(config) and not method.is_adaptive
    return UntilMethod(method) if is_open else method


def first_plan(config: ExperimentConfig, points: Sequence[Point]) -> Plan:
    """Return the runs with which a study begins.

    Raises:
        UserError: the settings, a point or a data file cannot be used.
    """
    method = method_of(config)
    return method.plan(method.first_round(points))

"""The one place where the kind of a study is chosen. Each function returns one part of that kind."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.methods.base import Method
from quorumlab.sim_core.methods.calibration.kind import CALIBRATION
from quorumlab.sim_core.methods.continuation import Continuation
from quorumlab.sim_core.methods.kind import Kind
from quorumlab.sim_core.methods.narrator import Narrator
from quorumlab.sim_core.methods.planner import Planner
from quorumlab.sim_core.methods.questions import Questions
from quorumlab.sim_core.methods.search.kind import SEARCH
from quorumlab.sim_core.methods.sensitivity.kind import SENSITIVITY_ANALYSIS
from quorumlab.sim_core.methods.sweep.kind import SWEEP
from quorumlab.sim_core.methods.until.kind import UNTIL
from quorumlab.sim_core.methods.until.method import UntilMethod
from quorumlab.sim_core.runs.plan import Plan, Point

KINDS: list[Kind] = [CALIBRATION, SEARCH, SENSITIVITY_ANALYSIS, SWEEP]
"""The first kind that applies is taken. `UNTIL` is not listed, because it wraps one of these."""


def method_of(config: ExperimentConfig) -> Method:
    """Return the method of a study."""
    method = _listed_kind(config).method(config)
    return UntilMethod(method) if _kind_of(config) is UNTIL else method


def planner_of(config: ExperimentConfig) -> Planner:
    """Return what turns the rounds of a study into plans."""
    return _kind_of(config).planner(method_of(config))


def continuation_of(config: ExperimentConfig) -> Continuation:
    """Return the rules by which a study continues a stored one."""
    return _kind_of(config).continuation(method_of(config), planner_of(config))


def narrator_of(config: ExperimentConfig) -> Narrator:
    """Return a study's words for the terminal."""
    return _kind_of(config).narrator(method_of(config))


def questions_of(config: ExperimentConfig) -> Questions:
    """Return what answers users' questions about a study. A stopping rule does not change that."""
    kind = _listed_kind(config)
    return kind.questions(kind.method(for_reading(config)))


def for_reading(config: ExperimentConfig) -> ExperimentConfig:
    """Return a configuration that gets the whole answer, even if `output.tables=false` has skipped it."""
    output = config.output.model_copy(update={"tables": True})
    return config.model_copy(update={"output": output})


def first_plan(config: ExperimentConfig, points: Sequence[Point]) -> Plan:
    """Return the runs with which a study begins.

    Raises:
        UserError: the settings, a point or a data file cannot be used.
    """
    planner = planner_of(config)
    return planner.plan(planner.method.first_round(points))


def _kind_of(config: ExperimentConfig) -> Kind:
    """Any fixed design can get replicates until its answer is known."""
    kind = _listed_kind(config)
    if UntilMethod.applies_to(config) and not kind.method.traits.is_adaptive:
        return UNTIL
    return kind


def _listed_kind(config: ExperimentConfig) -> Kind:
    return next(kind for kind in KINDS if kind.method.applies_to(config))

"""The values that the stages of an experiment pass on."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.analysis.comparison.answer import Answer
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.results import Execution, ExperimentResults
from quorumlab.sim_core.ledger.writer import QueueCounts
from quorumlab.sim_core.methods.calibration.findings import Calibration
from quorumlab.sim_core.methods.search.report import Optimisation
from quorumlab.tasks.monitoring.utilisation import BatchExecution, Utilisation, summarised

if TYPE_CHECKING:  # it imports pandas
    from quorumlab.sim_core.methods.sensitivity.stored import Sensitivity

ON_LAST_VALUES = "The name of a series stands for its last value"
"""A model's warning that is not true of a calibration, whose data say which values count."""


@dataclass(frozen=True)
class SimulationEffort:
    """What one command has simulated, and how. It is empty if all runs were reused."""

    executions: Mapping[str, Execution] = field(default_factory=dict)
    """By run key."""
    executor: str = ""
    """Where the runs were executed, in words."""
    batches: tuple[BatchExecution, ...] = ()
    adjustments: tuple[dict[str, Any], ...] = ()
    """Changes of pace while the machine was short of something."""
    queue: QueueCounts = field(default_factory=QueueCounts)

    @property
    def utilisation(self) -> Utilisation | None:
        """How busy the workers were; None if there were none."""
        return summarised(self.batches) if self.batches else None


Effort = SimulationEffort
"""Its name before 0.3.0, which flows of users may have in their annotations."""


@dataclass(frozen=True)
class Publication:
    """What MLflow has of an experiment."""

    runs: Mapping[str, str]
    """The MLflow run of each point, by label."""


@dataclass(frozen=True)
class Outcome:
    """State and results of an experiment. Later stages return a copy with their part added."""

    name: str
    key: str
    state: str
    """`finished`, or `failed` if a run has no valid result."""
    counts: dict[str, int]
    findings: ExperimentResults
    validation: dict[str, Any] | None
    environment: dict[str, Any]
    wall_seconds: float
    effort: SimulationEffort = field(default_factory=SimulationEffort)
    n_checkpoints: int = 0
    """Checkpoints that the workspace keeps of its runs."""
    comparison: Report | None = None
    """Comparison with the baseline; None for a single point or without `output.tables`."""
    optimisation: Optimisation | None = None
    """Result of the search, if the experiment is an optimisation."""
    calibration: Calibration | None = None
    """The fit, if the experiment is a calibration whose runs have all ended."""
    sensitivity: Sensitivity | None = None
    """If the design is `saltelli` or `morris`, all runs have finished, and `output.tables` is set."""
    answer: Answer | None = None
    """What any of these says, in words."""
    publication: Publication | None = None
    """None unless the results are in MLflow."""

    @property
    def warnings(self) -> list[str]:
        """What speaks against trusting the results."""
        if self.calibration is None:
            return self.findings.warnings
        of_runs = (text for text in self.findings.warnings if not text.startswith(ON_LAST_VALUES))
        return [*of_runs, *self.calibration.warnings]

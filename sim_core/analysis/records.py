"""A run of an experiment as tables, charts and comparisons read it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.courses import Course
from quorumlab.sim_core.metrics.meanings import Meanings, merged
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.text.doubts import Doubt, from_stored


class Caveats(NamedTuple):
    """The warnings of a run. Its `details` have their sentences."""

    of_model: tuple[Doubt | str, ...] = ()
    of_settings: tuple[tuple[str, Doubt | str], ...] = ()
    """The key of each setting that may have no effect, with the reason."""
    of_analysis: tuple[Doubt, ...] = ()
    """They speak of all runs already."""


NO_CAVEATS = Caveats()


@dataclass(frozen=True)
class RunRecord:
    """One run of an experiment, as written to summary.json."""

    run_id: str
    number: int
    """Key of the run's rows in the database; for another program's table, the number of its row."""
    point_index: int
    label: str
    point: dict[str, Any]
    replicate: int
    seed: int
    state: str
    steps: int
    steps_executed: int
    resumed_from_step: int
    horizon: int
    ledger_head: str | None
    ledger_rows: int
    metrics: Metrics
    wall_seconds: float
    claimed_at: float
    config: dict[str, Any] = field(repr=False)
    mlflow_run_id: str | None = None
    published: bool = False
    error: str | None = None
    steps_shared: int = 0
    details: dict[str, Any] = field(default_factory=dict)
    """What the model said about the run, see `Progress.details`."""
    meanings: Meanings = field(default_factory=Meanings, repr=False)
    """What its metrics mean. The runs of an experiment share it."""
    further_steps: int = 0
    """Steps beyond the horizon that its times include, if a release before 0.4.0 has stored it."""
    scales: Mapping[str, Fraction | None] = field(default_factory=dict, repr=False)
    """What brings its stored series to the units of `metrics`, see `units.Scales`."""
    caveats: Caveats = field(default=NO_CAVEATS, repr=False)
    courses: Mapping[str, Course] = field(default_factory=dict, repr=False, compare=False)
    """For metrics that are the last value of a series. In a large experiment, only some runs have them."""
    draw: int | None = None
    """Number of its draw of the uncertain inputs, if there are any."""
    drawn: Mapping[str, Any] | None = field(default=None, repr=False)
    """The values of that draw, by key."""
    attempt: int = 1
    """Which of the attempts at the run the experiment points to."""
    timed_by: tuple[float | None, ...] = field(default=(), repr=False, compare=False)
    """Identifies the commands that timed its first and its last steps."""
    cost_of_resources: float = field(default=0.0, repr=False)
    """The part of its `cost` that comes from time and memory."""
    model_seed: int | None = None
    """The seed that the model has received, or will. None for another program's table."""
    seed_is_given: bool = field(default=False, repr=False)
    """Whether `seed` is one of `experiment.seeds`, and not a root seed."""
    is_deterministic: bool = field(default=False, repr=False)
    """Whether its experiment declares that the model uses no randomness."""

    @property
    def pairing(self) -> tuple[int, int]:
        """What runs with the same random numbers share. The place of a given seed does not matter."""
        return self.seed, -1 if self.seed_is_given else self.replicate

    def __post_init__(self) -> None:
        """Move stored warnings to `caveats`, and leave their sentences in `details`."""
        warnings, doubts = self.details.get("warnings", ()), self.details.get("doubts", {})
        if any(self.caveats) or not (warnings or doubts):
            return
        of_model = tuple(map(from_stored, warnings))
        of_settings = tuple((key, from_stored(each)) for key, each in doubts.items())
        details = dict(self.details)
        if warnings:
            details["warnings"] = list(map(str, of_model))
        if doubts:
            details["doubts"] = {key: str(each) for key, each in of_settings}
        object.__setattr__(self, "caveats", Caveats(of_model, of_settings))
        object.__setattr__(self, "details", details)

    def with_warnings(self, warnings: Sequence[Doubt]) -> RunRecord:
        """Return the run with more warnings to show beside its results. They are never merged."""
        if not warnings:
            return self
        every = [*self.details.get("warnings", ()), *map(str, warnings)]
        caveats = self.caveats._replace(of_analysis=(*self.caveats.of_analysis, *warnings))
        return replace(self, details=self.details | {"warnings": every}, caveats=caveats)


def metric_names(records: Sequence[RunRecord]) -> list[str]:
    """Return the names of all metrics, in order of first appearance."""
    return list(dict.fromkeys(name for record in records for name in record.metrics))


def meanings_of(records: Iterable[RunRecord]) -> Meanings:
    """Return what the metrics of runs mean."""
    return merged(record.meanings for record in records)

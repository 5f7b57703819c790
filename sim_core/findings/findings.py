"""The findings of a study. A method makes them, and the writer of each output knows no method."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from quorumlab.sim_core.analysis.comparison.answer import Answer, Statement
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.findings.prose import Sentence
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.text.doubts import Doubt

if TYPE_CHECKING:  # it is slow to import
    import altair as alt

    from quorumlab.sim_core.findings.charts.views import Views

Section = tuple[str, Mapping[str, "alt.TopLevelMixin"]]
"""A title, and Vega-Lite charts by name. They hold data, and are not drawn yet."""
Charts = Callable[[StepsOf], Iterable[Section]]
"""Makes charts when an output needs them, given where to read the steps of runs."""


class NextStep(NamedTuple):
    """What the user may want to do with a result."""

    text: str
    command: tuple[str, ...] = ()
    """The arguments of a `quorumlab` command that follows the text."""


def _no_charts(_: StepsOf) -> Iterable[Section]:
    return ()


@dataclass(frozen=True)
class Findings:
    """The answer of a study, and all that supports it or speaks against it."""

    answer: Answer
    warnings: Sequence[Doubt] = ()
    tables: Sequence[ReportTable] = ()
    """In full, for the report and for a paper."""
    charts: Charts = _no_charts
    """The first one shows the answer."""
    methods: Sequence[Sentence] = ()
    """What was done, as a paper would say it."""
    documents: Mapping[str, Any] = field(default_factory=dict)
    """Files by name: text, or values for JSON. None withdraws a file that no longer holds."""
    metrics: Mapping[str, float] = field(default_factory=dict)
    """Numbers of the whole study, by their keys in MLflow."""
    metrics_by_round: Sequence[Mapping[str, float]] = ()
    comparison: Report | None = None
    """The verdicts, if points were compared."""
    is_sample: bool = True
    """Whether the runs of each point are replicates, so that their means say something."""
    draws: Mapping[str, Sequence[Any]] | None = None
    """Values by key that a later experiment can take as its uncertain inputs."""
    analyses: Mapping[str, Any] = field(default_factory=dict)
    """The method's own objects by name, for Python."""
    of_points: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """More fields of each point in summary.json, by label."""
    short_answer: Sequence[Statement] = ()
    """See `headline`."""
    short_tables: Sequence[ReportTable] | None = None
    """See `overview`."""
    footnotes: Sequence[str] = ()
    """They stand below the full tables."""
    remarks: Sequence[str] = ()
    """How the rounds went."""
    main_files: Mapping[str, str] = field(default_factory=dict)
    """The files to point out, by what to call them."""
    next_steps: Sequence[NextStep] = ()
    glance: ReportTable | None = None
    """The first chart as a table, for outputs without pictures. It replaces the first of the `overview`."""
    views: Callable[[], Views] | None = None
    """Makes the charts whose metric and axes the reader chooses."""

    @property
    def headline(self) -> Sequence[Statement]:
        """The answer in a sentence or two: by default the first, and what most speaks against it."""
        statements, both = self.answer.statements, {Verdict.BETTER, Verdict.WORSE}
        if self.short_answer or len(statements) < 2:
            return self.short_answer or statements
        first, *rest = statements
        against = (
            s for s in rest if s.points == first.points and {s.verdict, first.verdict} == both
        )
        return first, next(against, rest[0])

    @property
    def overview(self) -> Sequence[ReportTable]:
        """The tables for outputs with little room: by default, the first one."""
        return self.tables[:1] if self.short_tables is None else self.short_tables

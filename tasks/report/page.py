"""Write the results of an experiment as a self-contained HTML page."""

from __future__ import annotations

import base64
import hashlib
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from quorumlab.sim_core.analysis.comparison.answer import Answer, answer_of
from quorumlab.sim_core.analysis.comparison.differences import POWER
from quorumlab.sim_core.analysis.comparison.explanations import (
    PERCENTILE_HEADS,
    RANKING_HEADS,
    comparison_tables,
    explanations,
    figures_of,
    percentile_rows,
    ranking_rows,
    short_verdict,
    size_of,
)
from quorumlab.sim_core.analysis.comparison.factors import PointResult, factors_of, point_results
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent, plain
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.verdicts import MIN_MEAN, Verdict, most_significant
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.intervals import Interval, in_words, means_title, shown_metrics
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.run_warnings import run_warnings
from quorumlab.sim_core.folders.workspace import write_whole
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.tasks.report.answers import are_numbered
from quorumlab.tasks.report.methods import Methods
from quorumlab.tasks.report.origin import Origin

if TYPE_CHECKING:  # charts are slow to import
    from jinja2 import Template

    from quorumlab.sim_core.charts.gallery import Gallery

MAX_ROWS = 100
MARKS = {
    Verdict.BETTER: ("●", "good"),
    Verdict.WORSE: ("✖", "bad"),
    Verdict.HIGHER: ("▶", "other"),
    Verdict.LOWER: ("◀", "other"),
}
"""Symbol and CSS class of each verdict. The symbols match the charts."""
MAX_SENTENCES = 12
MAX_GAPS = 50
APPENDIX = "Resources"
FOLDER = Path(__file__).parent


class Row(NamedTuple):
    """A row of a table."""

    name: str
    cells: Sequence[str]
    css_class: str = ""


class ReportTable(NamedTuple):
    """A table in the report."""

    title: str
    heads: Sequence[str]
    rows: Sequence[Row]
    note: str = ""


@dataclass(frozen=True)
class ReportData:
    """The data for a report."""

    title: str
    origins: Sequence[Origin]
    labels: Sequence[str]
    records: Sequence[RunRecord]
    report: Report | None
    """None if nothing was compared."""
    steps_of: StepsOf
    notes: Sequence[str] = ()
    intervals: Sequence[Mapping[str, Interval]] = ()
    """Of each point, if they are known already."""
    reading: Sequence[str] = ()
    """How another program's table was read."""
    answer: Answer | None = None
    """Defaults to that of the `report`."""
    warnings: Sequence[str] = ()
    """Besides those of the runs."""
    own_tables: Sequence[ReportTable] | None = None
    """In place of the tables of points."""
    methods: Methods | None = None

    @cached_property
    def points(self) -> list[PointResult]:
        """The points with their results."""
        return point_results(self.labels, self.records, self.intervals)

    @cached_property
    def tables(self) -> list[ReportTable]:
        """The tables of results."""
        if self.own_tables is not None:
            return list(self.own_tables)
        tables = [means_of(self.points, meanings_of(self.records))]
        if (report := self.report) is not None:
            tables += map(ranking_table, report.rankings)
            tables += [*comparisons_of(report), *further_tables(report)]
        return tables


@cache
def template() -> Template:
    """Return the compiled template of the page."""
    from jinja2 import Environment

    environment = Environment(autoescape=True, trim_blocks=True)
    environment.filters |= {"percent": percent, "plain": plain}
    return environment.from_string((FOLDER / "report.html.jinja").read_text("utf-8"))


def write_report(subject: ReportData, pictures: Gallery, file: Path) -> None:
    """Write a self-contained page. `pictures` are its charts by section."""
    report = subject.report if subject.report and subject.report.comparisons else None
    style = (FOLDER / "report.css").read_text("utf-8")
    if pictures:
        from quorumlab.sim_core.charts.theme import dark_style

        style += dark_style()
    sections = {title: list(charts) for title, charts in pictures.items()}
    appendix = sections.pop(APPENDIX, [])
    lead = next(iter(sections.values())).pop(0) if sections else None
    digest = base64.b64encode(hashlib.sha256(style.encode()).digest()).decode()
    text = template().render(
        subject=subject,
        report=report,
        style_digest=digest,
        style=style,
        answer=subject.answer or (subject.report and answer_of(subject.report, MAX_SENTENCES)),
        marks=MARKS,
        max_findings=MAX_SENTENCES,
        warnings=[
            *(report.warnings if report else run_warnings(subject.records)),
            *subject.warnings,
        ],
        tests=Counter(str(c.found.test) for c in report.comparisons if c.found.p is not None)
        if report
        else {},
        lead=lead,
        sections=sections,
        appendix=appendix,
        explanations=[*(explanations(report) if report else ()), *subject.notes],
        gaps=_gaps(subject),
        min_mean=MIN_MEAN,
        power=POWER,
        version=version("quorumlab"),
        settings=[] if are_numbered(subject.labels) and not report else settings_of(subject.points),
    )
    write_whole(file, text)


def _gaps(subject: ReportData) -> list[str]:
    """Describe the runs that are left out."""
    if subject.report is None:
        missing = sum(origin.planned - origin.finished for origin in subject.origins)
        return [f"{missing} runs are unfinished or invalid"] if missing else []
    gaps = [str(gap) for gap in subject.report.left_out]
    undefined = sum(c.n_undefined for c in subject.report.comparisons)
    if undefined:
        gaps.append(f"{undefined:,} values of the compared metrics are undefined or infinite")
    rest = len(gaps) - MAX_GAPS
    return [*gaps[:MAX_GAPS], f"{rest} more"] if rest > 0 else gaps


def ranking_table(ranking: Ranking) -> ReportTable:
    """Return the table of a ranking."""
    rows = [
        Row(label, cells, "good" if standing.can_be_best else "")
        for standing, (label, *cells) in zip(ranking.standings, ranking_rows(ranking), strict=True)
    ]
    few = f"the first {MAX_ROWS} of {len(rows):,} points; use --json for all"
    title = f"Ranking by {ranking.metric}"
    return ReportTable(title, RANKING_HEADS, rows[:MAX_ROWS], few if rows[MAX_ROWS:] else "")


def comparisons_of(report: Report) -> list[ReportTable]:
    """Return the comparison tables."""
    tables, figures = [], figures_of(report)
    for part in comparison_tables(report):
        rows = [
            Row(
                getattr(c, part.first),
                [size_of(c), *(figure(c) for figure in figures.values()), short_verdict(c)],
                MARKS[c.verdict][1] if c.is_finding else "",
            )
            for c in most_significant(part.rows, MAX_ROWS)
        ]
        few = f"the {len(rows)} most significant of {len(part.rows)}; use --csv or --json for all"
        tables.append(
            ReportTable(
                f"{part.subject} against {report.baseline}",
                (part.first, "n", *figures, "verdict"),
                rows,
                few if len(rows) < len(part.rows) else "",
            )
        )
    return tables


def further_tables(report: Report) -> Iterator[ReportTable]:
    """Yield the tables of percentiles, and of a trade-off with prices."""
    if rows := percentile_rows(report):
        few = (
            f"the first {MAX_ROWS} of {len(rows):,}; use --json for all" if rows[MAX_ROWS:] else ""
        )
        cells = [Row(name, rest) for name, *rest in rows[:MAX_ROWS]]
        yield ReportTable("Percentiles across runs", PERCENTILE_HEADS, cells, few)
    if (found := report.tradeoff) is not None and found.is_priced:
        cells = [
            Row(
                o.label,
                [
                    plain(found.means(o)[0]),
                    f"{found.means(o)[1]:,.5g}",
                    plain(o.cost_per_unit),
                    f"dominated by {o.dominated_by}"
                    if o.dominated_by
                    else "on the frontier"
                    if o.is_on_frontier
                    else "best at no price",
                ],
            )
            for o in found.options[:MAX_ROWS]
        ]
        heads = ("point", *found.metrics, "cost per unit", "verdict")
        yield ReportTable("{} against {}".format(*found.metrics), heads, cells)


def means_of(points: Sequence[PointResult], meanings: Meanings) -> ReportTable:
    """Return a table of means. Numbered points are shown by their settings."""
    metrics = shown_metrics([point.intervals for point in points], meanings)
    rows = [[in_words(p.intervals.get(metric)) for metric in metrics] for p in points[:MAX_ROWS]]
    title, heads = means_title([p.intervals for p in points]), [*map(meanings.heading, metrics)]
    table = _table_of_points(title, heads, rows, points, "runs.parquet")
    if others := {name for point in points for name in point.intervals} - set(metrics):
        more = f"see runs.parquet for {len(others):,} more metric{'s' * (len(others) > 1)}"
        table = table._replace(note="; ".join(filter(None, [table.note, more])))
    if not are_numbered([point.label for point in points]) or not (settings := settings_of(points)):
        return table
    pairs = zip(settings[0].rows, table.rows, strict=True)
    named = [Row(own.cells[0], [*own.cells[1:], *means.cells]) for own, means in pairs]
    return table._replace(heads=[*settings[0].heads[1:], *heads], rows=named)


def settings_of(points: Sequence[PointResult]) -> list[ReportTable]:
    """Return a table of the settings that differ between points."""
    factors = factors_of(points)
    if not factors:
        return []
    rows = [[f.text(f.values[index]) for f in factors] for index in range(len(points[:MAX_ROWS]))]
    names = [factor.name for factor in factors]
    return [_table_of_points("Settings of each point", names, rows, points, "config.yaml")]


def _table_of_points(
    title: str,
    heads: Sequence[str],
    cells: Sequence[Sequence[str]],
    points: Sequence[PointResult],
    file: str,
) -> ReportTable:
    """Return a table with a row for each of the first points; `file` has all of them."""
    rows = [Row(point.label, row) for point, row in zip(points, cells, strict=False)]
    few = f"the first {len(rows)} of {len(points):,} points; see {file} for all"
    return ReportTable(title, ("point", *heads), rows, few if len(rows) < len(points) else "")

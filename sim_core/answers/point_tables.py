"""Tables of points: their means and their settings."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.answers.names import PLAIN, Names
from quorumlab.sim_core.answers.tables import MAX_ROWS, ReportTable, Row
from quorumlab.sim_core.inference.factors import Factor, PointResult, factors_of
from quorumlab.sim_core.results.means.intervals import (
    in_words,
    mean_cell,
    means_title,
    shown_metrics,
)
from quorumlab.sim_core.results.results import ExperimentResults
from quorumlab.sim_core.settings.metrics.meanings import Meanings

MAX_FACTORS = 4
MAX_BESIDE_NAMES = 6
"""Named points that differ in more settings get only their names, and no columns."""


def are_numbered(points: Sequence[PointResult]) -> bool:
    """Return whether labels say nothing about their points."""
    return len(points) > 1 and all(point.is_numbered for point in points[1:])


def settings_in_words(factors: Sequence[Factor], index: int) -> str:
    """Describe the settings that distinguish a point from the others."""
    return ", ".join(
        f"{factor.short_name} {factor.text(factor.values[index])}"
        for factor in factors[:MAX_FACTORS]
    )


def main_means(results: ExperimentResults) -> list[ReportTable]:
    """Return the table of the main metrics at all points, if there are results."""
    metrics = results.main_metrics
    rows = []
    for label, point in zip(results.labels, results.points, strict=True):
        n_runs = max((interval.n for interval in point.values()), default=0)
        cells = [mean_cell(point, metric) for metric in metrics]
        rows.append(Row(f"{label} (n={n_runs})", cells, point=label, n_runs=n_runs))
    heads = ["point", *map(results.meanings.heading, metrics)]
    table = ReportTable(means_title(results.points), heads, rows, columns_are="metric")
    return [table] if metrics else []


def means_of(points: Sequence[PointResult], meanings: Meanings, names: Names) -> ReportTable:
    """Return a table of means. Numbered points are shown by their settings."""
    intervals = [point.intervals for point in points]
    main = shown_metrics(intervals, replace(meanings, outcomes=()))
    metrics = list(dict.fromkeys([*shown_metrics(intervals, meanings), *main]))
    rows = [
        [in_words(point.intervals.get(metric)) for metric in metrics] for point in points[:MAX_ROWS]
    ]
    title = means_title([point.intervals for point in points])
    heads = [names.result(metric, meanings.heading(metric)) for metric in metrics]
    table = _table_of_points(title, heads, rows, points, "runs.parquet", names)
    others = {name for point in points for name in point.intervals} - set(metrics)
    if others:
        noun = "metrics" if len(others) > 1 else "metric"
        more = f"see runs.parquet for {len(others):,} more {noun}"
        table = table._replace(note="; ".join(filter(None, [table.note, more])))
    settings = settings_of(points, names) if are_numbered(points) else []
    if not settings:
        return table
    pairs = zip(settings[0].rows, table.rows, strict=True)
    named = [
        Row(settings_row.cells[0], [*settings_row.cells[1:], *means.cells])
        for settings_row, means in pairs
    ]
    return table._replace(heads=[*settings[0].heads[1:], *heads], rows=named)


def with_factor_columns(table: ReportTable, names: Names) -> ReportTable:
    """Return a table of points with a column for each factor, in place of the labels of a sweep.

    Any other table is returned as it is.
    """
    factors = names.factors
    is_of_points = table.heads[0] == "point" and all(
        row.point in names.places for row in table.rows
    )
    if not is_of_points or not factors or (not names.swept and factors[MAX_BESIDE_NAMES:]):
        return table
    has_names = any(pieces.name for pieces in names.pieces.values())
    has_counts = any(row.n_runs is not None for row in table.rows)
    parts = Factor(
        factors[0].names.of_parts, tuple(pieces.name for pieces in names.pieces.values())
    )
    rows = []
    for row in table.rows:
        name, swept = names.pieces[row.point]
        own = names.value(parts, name) if swept and has_names else names.point(row.point)
        values = [names.value(factor, factor.values[names.places[row.point]]) for factor in factors]
        count = [str(row.n_runs)] if has_counts else []
        first, *cells = *([own] if has_names else []), *values, *count, *row.cells
        rows.append(row._replace(name=first, cells=cells))
    heads = [
        *([parts.name if names.swept else "point"] if has_names else []),
        *(names.factor(factor.name, factor.short_name) for factor in factors),
        *(["runs"] if has_counts else []),
        *table.heads[1:],
    ]
    return table._replace(heads=heads, rows=rows, columns_are="")


def settings_of(points: Sequence[PointResult], names: Names) -> list[ReportTable]:
    """Return a table of the settings that differ between points."""
    factors = factors_of(points)
    if not factors:
        return []
    rows = [
        [names.value(factor, factor.values[index]) for factor in factors]
        for index in range(len(points[:MAX_ROWS]))
    ]
    heads = [names.factor(factor.name) for factor in factors]
    # Readers copy labels from this table into commands, so labels are not replaced by titles.
    return [_table_of_points("Settings of each point", heads, rows, points, "config.yaml", PLAIN)]


def _table_of_points(
    title: str,
    heads: Sequence[str],
    cells: Sequence[Sequence[str]],
    points: Sequence[PointResult],
    file: str,
    names: Names,
) -> ReportTable:
    """Return a table with a row for each of the first points; `file` has all of them."""
    rows = [
        Row(names.point(point.label), row, point=point.label)
        for point, row in zip(points, cells, strict=False)
    ]
    truncation_note = f"the first {len(rows)} of {len(points):,} points; see {file} for all"
    return ReportTable(
        title, ("point", *heads), rows, truncation_note if len(rows) < len(points) else ""
    )

"""Charts of how agents differ: distributions of numeric variables, and shares of string values."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import cast

import altair as alt
import pandas as pd
import pyarrow as pa

from quorumlab.sim_core.figures.charts.theme import Colours
from quorumlab.sim_core.figures.colours import PALETTE
from quorumlab.sim_core.figures.tables.axes import drawable
from quorumlab.sim_core.inference.descriptive.estimates import percentiles_of
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.tables.run_tables import RunTables
from quorumlab.sim_core.results.tables.table_metrics import groups_in, is_number, last_rows
from quorumlab.sim_core.settings.prose import span_of

# The limits on runs and agents hold for each point.
MAX_POINTS = 12
MAX_RUNS = 20
MAX_AGENTS = 100_000
MAX_VARIABLES = 8

LEVELS = {"lowest": 5, "low": 25, "median": 50, "high": 75, "highest": 95}
SHARES = [*PALETTE[2:], *PALETTE[:2]]
"""The colours of the shares. The palette's first colours come last, since they stand for points."""
ROW = 24
WIDTH = 220


def agent_charts(workspace: Path, records: Sequence[RunRecord]) -> dict[str, alt.TopLevelMixin]:
    """Return charts of the agents at the end of each point's first runs, by name."""
    tables = RunTables(workspace, records, "agents", at_end=True)
    variables = [
        column for column in tables.schema if column.name not in ("replicate", "step", "agent")
    ]
    categorical = [
        column.name
        for column in variables
        if pa.types.is_string(column.type) or pa.types.is_boolean(column.type)
    ]
    numeric = [
        column.name
        for column in variables
        if is_number(column.type) and column.name not in categorical
    ][:MAX_VARIABLES]
    labels = list(dict.fromkeys(record.label for record in records))
    runs: dict[str, list[pa.Table]] = {label: [] for label in labels[:MAX_POINTS]}
    for part in (part for part in tables.parts if part.run.label in runs):
        point_tables = runs[part.run.label]
        if len(point_tables) < MAX_RUNS and sum(map(len, point_tables)) < MAX_AGENTS:
            point_tables.append(last_rows(tables, part, [*numeric, *categorical[:MAX_VARIABLES]]))
    points = {
        label: pa.concat_tables(point_tables)
        for label, point_tables in runs.items()
        if point_tables
    }
    if not points:
        return {}
    n_runs = span_of((len(runs[label]) for label in points), "run")
    note = f"at the end of {n_runs} of each point"
    if len(runs) < len(labels):
        note += f"; the first {len(runs)} of {len(labels)} points"
    charts = {"agents": _distributions(points, numeric, Colours(labels), note)}
    charts |= {
        f"agents_{name}": _shares(points, name, note) for name in categorical[:MAX_VARIABLES]
    }
    return {name: chart for name, chart in charts.items() if chart is not None}


def _row(labels: Iterable[str]) -> alt.Y:
    return alt.Y("label:N", sort=list(labels), title=None).axis(
        grid=False, ticks=False, domain=False
    )


def _distributions(
    points: Mapping[str, pa.Table], names: Sequence[str], colours: Colours, note: str
) -> alt.TopLevelMixin | None:
    rows = [
        {"variable": name, "label": label, "colour": colours[label]}
        | dict(zip(LEVELS, drawable(percentiles_of(values, [*LEVELS.values()])[:, 0]), strict=True))
        for name in names
        for label, agents in points.items()
        if len(values := agents.select([name]).to_pandas().astype(float).dropna().to_numpy())
    ]
    if not rows:
        return None
    base = alt.Chart().encode(_row(points), alt.Color("colour:N", scale=None))
    x_encoding = alt.X("lowest:Q", title=None).scale(zero=False, padding=8).axis(tickCount=4)
    layers = [
        base.mark_rule(strokeWidth=1).encode(x_encoding, alt.X2("highest")),
        base.mark_bar(size=12, opacity=0.35).encode(alt.X("low:Q"), alt.X2("high")),
        base.mark_tick(size=14, thickness=3, opacity=1).encode(alt.X("median:Q")),
    ]
    panel = alt.layer(*layers, data=pd.DataFrame(rows)).properties(
        width=WIDTH, height=ROW * len(points)
    )
    title = alt.Title("How agents differ", subtitle=["median, and the central 50 % and 90 %", note])
    chart: alt.FacetChart = panel.facet(alt.Facet("variable:N", sort=list(names)), columns=4)
    chart = chart.resolve_scale(x="independent")
    return cast("alt.FacetChart", chart.properties(title=title))


def _shares(points: Mapping[str, pa.Table], name: str, note: str) -> alt.TopLevelMixin | None:
    """Chart the shares of a variable's values.

    Return None if all agents have the same value, or most have a unique value, as with names.
    """
    parts = (
        pd.DataFrame({"label": label, "value": groups_in(table[name])})
        for label, table in points.items()
    )
    agents = pd.concat(parts, ignore_index=True).dropna()
    counts = agents["value"].value_counts()
    n_named = len(PALETTE)
    if len(counts) > len(PALETTE):
        n_named -= 1  # "(others)" needs a colour too
    named = sorted(counts.index[:n_named])
    if len(counts) < 2 or counts[named].sum() < len(agents) / 2:
        return None
    agents["value"] = agents["value"].where(agents["value"].isin(named), "(others)")
    shares = agents.groupby("label")["value"].value_counts(normalize=True).reset_index(name="share")
    values = [*named, "(others)"] if len(counts) > len(named) else named
    legend = alt.Legend(title=None, columns=4, symbolType="stroke", symbolStrokeWidth=10)
    chart: alt.Chart = alt.Chart(shares).mark_bar(size=16).encode(
        _row(points),
        alt.X("share:Q", title="share of the agents").scale(domain=[0, 1]).axis(format="%"),
        alt.Fill("value:N", legend=legend).scale(domain=values, range=SHARES),
        alt.Stroke("value:N", legend=legend).scale(domain=values, range=SHARES),
    )  # fmt: skip
    title = alt.Title(f"Agents by {name}", subtitle=[note])
    return chart.properties(width=WIDTH + 80, height=ROW * len(points), title=title)

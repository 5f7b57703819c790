"""The chart of a search."""

from __future__ import annotations

from typing import Any

import altair as alt
import pandas as pd

from quorumlab.sim_core.figures.charts.theme import GREY
from quorumlab.sim_core.figures.colours import BLUE, GREEN, ORANGE
from quorumlab.sim_core.figures.tables.axes import metric_label
from quorumlab.sim_core.methods.search.report import Optimisation
from quorumlab.sim_core.methods.search.trials import best_so_far
from quorumlab.sim_core.text.messages import counted

KINDS = {
    "trial": (GREY, "circle"),
    "breaks a constraint": (ORANGE, "cross"),
    "best": (BLUE, "circle"),
    "fresh replicates, 95 % interval": (GREEN, "diamond"),
}
"""Colour and shape of each kind of trial."""
TRIAL, BROKEN, BEST, FRESH = KINDS


def trials_table(found: Optimisation) -> pd.DataFrame:
    """Return a row per trial with a result, and one per trial that was repeated on fresh replicates.

    Columns are `trial`, `kind`, `value`, the mean; its interval `low` and `high` on fresh replicates; and
    `course`, the best value so far.
    """
    rows: list[dict[str, Any]] = []
    for trial, best in zip(found.trials, best_so_far(found.trials, found.aim), strict=True):
        if trial.value is not None:
            kind = BEST if trial == found.best else TRIAL if trial.is_feasible else BROKEN
            rows.append({"trial": trial.number, "kind": kind, "value": trial.value, "course": best})
        if trial.label in found.fresh:
            again = found.fresh[trial.label][found.aim.metric]
            interval = {"value": again.mean, "low": again.ci_low, "high": again.ci_high}
            rows.append({"trial": trial.number, "kind": FRESH, **interval})
    return pd.DataFrame(rows, columns=["trial", "kind", "value", "low", "high", "course"])


def optimisation(found: Optimisation) -> alt.TopLevelMixin:
    """Return the value of each trial, and the best so far."""
    table = trials_table(found)
    kinds = [kind for kind in KINDS if kind in set(table["kind"])] or [TRIAL]
    colours, shapes = zip(*(KINDS[kind] for kind in kinds), strict=True)
    legend = alt.Legend(columns=2, title=None, symbolSize=80)
    colour = alt.Color("kind:N", legend=legend).scale(domain=kinds, range=colours)
    shape = alt.Shape("kind:N", legend=legend).scale(domain=kinds, range=shapes)
    label = metric_label(found.aim.metric, found.aim.meaning)
    base = alt.Chart(table).encode(colour)
    dots = base.mark_point(size=50, filled=True, opacity=0.9).encode(
        alt.X("trial:Q", title="trial").scale(zero=False, padding=10).axis(grid=False),
        alt.Y("value:Q", title=label.axis).scale(zero=False),
        shape,
    )
    bars = base.mark_rule().encode(alt.Y("low:Q"), alt.Y2("high"), x="trial:Q")
    line = alt.Chart(table.dropna(subset="course")).mark_line(interpolate="step-after")
    course = line.encode(alt.X("trial:Q"), alt.Y("course:Q"), alt.ColorValue(BLUE))
    subtitle = f"{label.title}, to {found.aim.verb}: {counted(len(found.trials), 'trial')}"
    heading = alt.Title("Optimisation", subtitle=[subtitle])
    return alt.layer(course, bars, dots).properties(width=400, height=200, title=heading)

"""Charts of a sensitivity analysis."""

from __future__ import annotations

from collections.abc import Iterator

import altair as alt
import pandas as pd

from quorumlab.sim_core.answers.charts.gallery import MAX_METRICS
from quorumlab.sim_core.figures.charts.sections import Section
from quorumlab.sim_core.figures.charts.theme import INK
from quorumlab.sim_core.figures.colours import BLUE, SKY
from quorumlab.sim_core.figures.tables.axes import metric_label
from quorumlab.sim_core.methods.sensitivity.indices import Estimate
from quorumlab.sim_core.methods.sensitivity.stored import (
    Factors,
    Sensitivity,
    by_importance,
    main_figure,
)
from quorumlab.sim_core.settings.metrics.meanings import Meanings, Metric

ROW = 30
MAX_ROWS = 20


def sensitivity_sections(found: Sensitivity, meanings: Meanings) -> Iterator[Section]:
    """Yield a chart of the factors for each of the first metrics."""
    yield (
        "Which factor matters?",
        {
            f"sensitivity_{metric}": _bars(metric_label(metric, meanings.of(metric)), factors)
            for metric, (_, factors) in list(found.metrics.items())[:MAX_METRICS]
        },
    )


def _bars(metric: Metric, factors: Factors) -> alt.TopLevelMixin:
    rows = [
        {
            "factor": factor.removeprefix("parameters."),
            **vars(main_figure(figures)),
            "alone": first.value if isinstance(first := figures.get("first"), Estimate) else None,
            "text": "unknown" if main_figure(figures).value is None else "",
        }
        for factor, figures in by_importance(factors)[:MAX_ROWS]
    ]
    table = pd.DataFrame(rows).astype(dict.fromkeys(("value", "low", "high", "alone"), float))
    is_share = hasattr(factors[0], "total")
    across = alt.X("value:Q", title=f"mean absolute effect on {metric.axis}")
    note = "over each factor's whole range, with 95 % interval"
    if is_share:
        across = (
            alt.X("value:Q", title="share of the variance").scale(domain=[0, 1]).axis(format="%")
        )
        note = "light: with its interactions, and 95 % interval; dark: alone"
    row = alt.Y("factor:N", sort=list(table["factor"]), title=None)
    base = alt.Chart(table).encode(row.axis(ticks=False, domain=False))
    layers = [
        base.mark_text(align="left", dx=4).encode(alt.XValue(0), text="text:N"),  # type: ignore[no-untyped-call]
        base.mark_bar(color=SKY, size=18).encode(across),
        base.mark_bar(color=BLUE, size=7, yOffset=5.5).encode(alt.X("alone:Q")),
        base.mark_rule(color=INK, strokeWidth=1.5, yOffset=-3).encode(
            alt.X("low:Q"), alt.X2("high")
        ),
    ]
    title = alt.Title(f"What moves {metric.title}", subtitle=[note])
    return alt.layer(*layers).properties(width=360, height=ROW * len(table), title=title)

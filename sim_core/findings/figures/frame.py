"""What the kinds of figure share: the columns and encodings of the roles, panels, and the title.

As in `charts/view_parts.py`, fields have fixed names, and users' strings are only ever data or titles.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import altair as alt
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.findings.charts.assembly import as_chart, in_panels
from quorumlab.sim_core.findings.charts.theme import DASHES, PALETTE
from quorumlab.sim_core.findings.charts.view_parts import (
    LEGEND,
    LINEAR,
    NO_COLOUR,
    Spec,
    in_tooltip,
)
from quorumlab.sim_core.findings.charts.views import ENTRY, Views
from quorumlab.sim_core.findings.figures.roles import Roles
from quorumlab.sim_core.text.escaping import printable


@dataclass(frozen=True)
class Frame:
    """A figure with its roles and its runs, ready to be drawn."""

    figure: Figure
    roles: Roles
    runs: Sequence[RunRecord]
    views: Views
    names: dict[str, str]
    """The words for each metric or series that is drawn."""
    notes: Sequence[str]
    """What the values are."""

    @property
    def keys(self) -> list[str]:
        """The columns of the factors that have a role."""
        return [key for axis in self.roles.shown for key in self.views.factors[axis]["keys"]]

    @property
    def cells(self) -> pd.DataFrame:
        """The label and the `keys` of each cell to draw."""
        return pd.DataFrame(self.views.cells).iloc[self.roles.cells][["label", *self.keys]]

    @property
    def tooltip(self) -> list[Spec]:
        """The lines of a tooltip that name the roles."""
        return [self.views.factors[axis]["tooltip"] for axis in self.roles.shown]

    @property
    def colours(self) -> Spec:
        """The encodings of the colour's factor."""
        axis = self.roles.color
        return NO_COLOUR if axis is None else self.views.factors[axis]

    def styles(self) -> Spec:
        """Return colour and line style. Several values of `y` take whichever no factor has."""
        styles = {"color": self.colours["color"], "strokeDash": self.colours["dash"]}
        if len(self.names) > 1:
            styles["strokeDash"] = self.entries(DASHES)
            if self.roles.color is None:
                styles["color"] = self.entries(PALETTE)
        return styles

    def entries(self, styles: Sequence[object]) -> Spec:
        """Return an encoding that gives each value of `y` one of some styles."""
        scale = {"domain": list(map(printable, self.names.values())), "range": list(styles)}
        return {"field": ENTRY, "type": "nominal", "title": None, "legend": LEGEND, "scale": scale}

    def pooled(self, verb: str) -> str:
        """Return the words that name the hidden factors, such as `, pooled over size`."""
        return f", {verb} over {some(self.roles.averaged)}" if self.roles.averaged else ""

    def chart(
        self, layers: Sequence[Spec], table: pd.DataFrame, title: str, note: str
    ) -> alt.TopLevelMixin:
        """Return some layers in the figure's panels. `note` says what their marks mean."""
        panels = [self.views.factors[axis] for axis in self.roles.panels]
        subtitle = list(map(printable, [note, *self.notes]))
        whole = {"title": {"text": printable(title), "subtitle": subtitle}}
        return as_chart(in_panels(whole, layers, panels), table)


def layer(mark: Spec, **encoding: object) -> Spec:
    """Return a layer of a chart."""
    return {"mark": mark, "encoding": encoding}


def number_axis(field: str, title: str, values: pd.Series[float], *, is_log: bool) -> Spec:
    """Return the encoding of an axis that has these values."""
    scale = log_scale(values) if is_log else LINEAR
    words = f"{printable(title)}, log scale" if is_log else printable(title)
    return {"field": field, "type": "quantitative", "title": words, "scale": scale}


def log_scale(values: pd.Series[float]) -> Spec:
    """Return a logarithmic scale. If some values are not positive, it is linear around 0."""
    if values.min() > 0:
        return LINEAR | {"type": "log"}
    sizes = values[values != 0].abs().dropna()
    return LINEAR | {"type": "symlog", "constant": float(sizes.min()) if len(sizes) else 1.0}


def number_in_tooltip(field: str, title: str) -> Spec:
    """Return the line of a tooltip that has a number."""
    return in_tooltip(field, title, type="quantitative", format=",.6~g")


def runs_per_point(sizes: pd.Series[int]) -> str:
    """Return the words for the numbers of runs behind the marks."""
    present = sizes[sizes > 0]
    ends = sorted({int(present.min()), int(present.max())}) if len(present) else [0]
    return f"runs per point: {' to '.join(map(str, ends))}"

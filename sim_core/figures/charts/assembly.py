"""Turn Vega-Lite templates into Altair charts: fill placeholders, and arrange layers in panels."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import altair as alt
import pandas as pd
from altair.utils.schemapi import debug_mode

from quorumlab.sim_core.figures.charts import view_parts
from quorumlab.sim_core.figures.charts.view_parts import Spec


def filled(template: Any, parts: Mapping[str, Any]) -> Any:
    """Return a template in which each `$NAME` is replaced by the part of that name."""
    if isinstance(template, dict):
        return {key: filled(value, parts) for key, value in template.items()}
    if isinstance(template, list):
        return [filled(value, parts) for value in template]
    return parts[template[1:]] if str(template).startswith("$") else template


def in_panels(whole: Spec, layers: Sequence[Spec], panels: Sequence[Spec]) -> Spec:
    """Return a chart with some layers, in a panel for each value of up to two factors."""
    width, height = view_parts.SIZES[len(panels)]
    panel = {"layer": list(layers), "width": width, "height": height}
    if len(panels) == 2:
        facets = {"column": panels[0]["panel"], "row": panels[1]["panel"]}
        return whole | {"facet": facets, "spec": panel}
    return whole | ({"facet": panels[0]["panel"], "columns": 4, "spec": panel} if panels else panel)


def as_chart(spec: Spec, table: pd.DataFrame) -> alt.TopLevelMixin:
    """Return a result of `in_panels` as an Altair chart."""
    if "facet" in spec:
        faceted: Spec = spec | {"spec": layered(spec["spec"])}
        return alt.FacetChart(table, **faceted)
    return layered(spec | {"data": table})


def layered(spec: Spec) -> alt.LayerChart:
    """Return a layered chart. Skip the schema check of its layers, which is slower than drawing."""
    with debug_mode(False):
        layers = [
            alt.Chart(**layer | {"encoding": alt.FacetedEncoding(**layer["encoding"])})
            for layer in spec["layer"]
        ]
    whole: Spec = spec | {"layer": layers}
    return alt.LayerChart(**whole)

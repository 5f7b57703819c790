"""Make notebook charts work offline. By default, Altair loads its scripts from the internet."""

from __future__ import annotations

import json
from typing import Any

import altair as alt

from quorumlab.flows.python.notebook.kernel import is_in_kernel
from quorumlab.sim_core.figures.charts.theme import CONFIG, without_row_limit

DESCRIPTION = "Results of a quorumlab experiment"
RENDERER = "quorumlab"


def for_caller(chart: alt.TopLevelMixin) -> alt.TopLevelMixin:
    """Return a chart that a notebook displays as SVG, unless the user has chosen a renderer."""
    chart = without_row_limit(chart)
    if not is_in_kernel():
        return chart
    if alt.renderers.active == "default":
        default_renderer = alt.renderers.get()
        options = alt.renderers.options
        with alt.renderers.enable("svg"):
            svg_renderer = alt.renderers.get()

        def render(spec: dict[str, Any], **metadata: Any) -> Any:
            is_ours = "params" not in spec and DESCRIPTION in json.dumps(spec, default=str)
            renderer = (
                svg_renderer if is_ours else default_renderer
            )  # other charts stay interactive
            assert renderer is not None
            style = {"config": CONFIG | spec.get("config", {})} if is_ours else {}
            return renderer(spec | style, **metadata)

        alt.renderers.register(RENDERER, render)
        alt.renderers.enable(RENDERER, **options)
    return chart.properties(description=DESCRIPTION)

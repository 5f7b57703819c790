"""Draw the result that has changed most clearly, before an edit and now.

The runs of both experiments are given a further factor, with the values `before` and `now`. The figure is then
an ordinary one of a study, with that factor as its colour, so it has no arithmetic of its own. A small grid
keeps its factors as the axis and the panels. Of any other study, the points with the clearest changes are drawn.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorumlab.sim_core.analysis.comparison.comparison import most_significant
from quorumlab.sim_core.analysis.records import NO_ORIGIN, RunRecord, meanings_of
from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.of_changes import LEADING
from quorumlab.sim_core.findings.point_words import PointWords
from quorumlab.tasks.history.changes import Changes
from quorumlab.tasks.report.figure_functions import Drawn
from quorumlab.tasks.report.study_figures import draw_tables

MAX_POINTS = 8
MAX_PANELS = 4
WHEN = "compared_runs"
WHERE = "compared_point"


def draw_changes(changes: Changes, project: Path) -> Drawn:
    """Return the figure as PNG. It has no contents if no result has moved, or if it cannot be drawn."""
    from quorumlab.sim_core.findings.figures.source import Source  # these are slow
    from quorumlab.sim_core.findings.figures.tabulate import tables_of

    moved = changes.findings.analyses.get(LEADING)
    if not moved:
        return Drawn()
    metric = moved[0].metric
    earlier = changes.earlier_runs(metric)
    words = PointWords.of(changes.after)
    places = _places_in_grid(words)
    remark = ""
    if places is None:
        chosen = {each.point for each in most_significant(moved, MAX_POINTS)}
        labels = [label for label in earlier if label in chosen or len(earlier) <= MAX_POINTS]
        places = {label: {WHERE: words.words(label)} for label in labels}
        if len(labels) < len(earlier):
            remark = f" These are the {len(labels)} of {len(earlier):,} points with the clearest changes."
    meanings = meanings_of(changes.after)

    def placed(run: RunRecord, label: str, when: str) -> RunRecord:
        config = {"model": run.config["model"], "parameters": {**places[label], WHEN: when}}
        fields: dict[str, Any] = {"point": {}, "drawn": None, "origin": NO_ORIGIN}
        return replace(run, label=f"{label} {when}", config=config, meanings=meanings, **fields)

    runs = [placed(run, x, "before") for x in places for run in earlier.get(x, ())]
    runs += [placed(run, run.label, "now") for run in changes.after if run.label in places]
    try:
        figure = _figure_of(metric, list(places.values()))
        drawn = draw_tables(tables_of(figure, Source(runs)), project, "before and now", [".png"])
    except UserError as error:
        return Drawn(warnings=[f"The changes are not drawn: {error}"])
    return drawn._replace(caption=drawn.caption + remark)


def _places_in_grid(words: PointWords) -> dict[str, dict[str, Any]] | None:
    """Return the values of each point on the axis and of its panel, or None if these cannot show all points."""
    factors = sorted(words.swept, key=lambda f: (len(f.levels), f.is_number), reverse=True)
    is_small = len(factors) == 1 or (len(factors) == 2 and len(factors[1].levels) <= MAX_PANELS)
    if not is_small or not factors[0].is_number or any(x.name for x in words.pieces.values()):
        return None
    return {label: {f.name: f.values[k] for f in factors} for label, k in words.places.items()}


def _figure_of(metric: str, places: Sequence[Mapping[str, Any]]) -> Figure:
    axis, *panels = (f"parameters.{name}" for name in places[0])
    fields: dict[str, Any] = {
        "x": axis,
        "color": WHEN,
        "facet": panels,
        "titles": {"color": "experiment"},
    }
    if len(places) == 1:
        fields = {"x": WHEN, "titles": {"x": "experiment"}}
    elif WHERE in places[0]:
        fields["titles"] |= {"x": "point"}
    return Figure.model_validate({"y": metric, **fields})

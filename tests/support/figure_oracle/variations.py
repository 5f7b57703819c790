"""Vary a description with the fields that choose its statistic, its kind of marks, and its words."""

from dataclasses import replace

from tests.support.figure_oracle.models import CATEGORIES, CLOCK
from tests.support.figure_oracle.studies import SIZE_FORMULA
from tests.support.figure_oracle.titles import draw_titles, keys_of_values

ESTIMATORS = (None, None, "mean", "median", "median", "sd", "rms")
ERRORBARS = (None, "ci", "sd", "range", "none")
MAX_STEPS_OF_RUNS = 30_000
"""In all runs together. More would take long to judge."""


def varied(description, rng, study, cells):
    """Return the description with other fields, or None if the draw does not suit it."""
    form = description.form
    if form == "heatmap" and study.shape == "numbers" and rng.random() < 0.7:
        category = rng.choice(CATEGORIES)
        if not any(isinstance(run[category], str) for cell in cells for run in cell.runs if run):
            return None
        description = replace(description, y=(category,), relative_to={}, log=None)
    elif form == "heatmap":
        description = replace(description, estimator=rng.choice(ESTIMATORS))
    elif form in ("line", "course", "scatter"):
        kind = rng.choice([None, "runs", "bar" if form == "line" else None])
        n_steps = study.length * len(study.seeds) * len(cells)
        if kind == "runs" and form == "course" and n_steps > MAX_STEPS_OF_RUNS:
            return None
        log = "y" if kind == "bar" and description.log else description.log
        description = replace(description, kind=kind, log=log)
        if kind is None or rng.random() < 0.5:
            description = _with_estimate(description, rng)
    if form in ("box", "ecdf", "shares") or rng.random() < 0.4:
        description = replace(description, titles=_titles(description, rng, study, cells))
    return description


def _with_estimate(description, rng):
    """Figures that must be refused are rare."""
    estimator = rng.choice(ESTIMATORS)
    errorbar = rng.choice(ERRORBARS if estimator else ERRORBARS[1:])
    drawn = replace(description, estimator=estimator, errorbar=errorbar)
    if drawn.mixes_spread_and_runs and rng.random() < 0.85:
        return _with_estimate(description, rng)
    return drawn


def _titles(description, rng, study, cells):
    keys = ["x", *description.y]
    if "outcome" not in description.facet:  # the axis is all that names such a panel
        keys.append("y")
    if description.color:
        keys.append("color")
    if description.x in ("step", CLOCK):
        keys.append(description.x)
    if description.y == ("winner",):
        winners = {run["winner"] for cell in cells for run in cell.runs if run} - {None}
        keys += keys_of_values(rng, "winner", sorted(winners))
    for name in (description.x, *description.color, *description.facet):
        if name in cells[0].values:
            levels = dict.fromkeys(cell.values[name] for cell in cells)
            keys += [name, *keys_of_values(rng, name, [v for v in levels if v != SIZE_FORMULA])]
    titles = draw_titles(rng, keys, taken=study.titles.values())
    if "color" in titles and description.kind != "heatmap" and rng.random() < 0.25:
        titles["color"] = ""
    return titles

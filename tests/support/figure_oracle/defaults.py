"""Judge the default figure, whose description quorumlab chooses, by what it claims to show.

Its axes, legend and headings name the outcome and the factors. Whatever it has chosen, its marks
must be those of the figure that a user would get with these fields.
"""

from dataclasses import replace
from itertools import combinations

from tests.support.figure_oracle.expected import expectations
from tests.support.figure_oracle.fields import Description
from tests.support.figure_oracle.judging import Mismatch, judge
from tests.support.figure_oracle.naming import names_values
from tests.support.figure_oracle.picture import spoken


def judge_default(picture, study, cells):
    """Return the mismatches. Panels with other outcomes or another x are figures of their own."""
    charts = {}
    for panel in picture.panels:
        words = [*panel.headings, panel.y_title, panel.key_title, picture.title]
        outcome = next((name for word in words for name in study.outcomes if name in word), None)
        headings = tuple(each for each in panel.headings if _factors_in([each], "", cells))
        chart = charts.setdefault((outcome, _factor_of(panel.x_title, cells)), [])
        notes = "; ".join([*panel.headings, panel.notes])
        chart.append(replace(panel, headings=headings, notes=notes))
    found = []
    for (outcome, x), panels in charts.items():
        if outcome is None or x is None:
            return [Mismatch("unreadable", f"no outcome over a factor: {panels[0].x_title!r}")]
        chart = replace(picture, panels=tuple(panels))
        verdicts = [
            judge(chart, expected)
            for description in _readings(chart, outcome, x, cells)
            for expected in expectations(study, cells, description)
        ]
        found += min(verdicts, key=len)
    if len({x for _, x in charts}) > 1:  # a point that one panel leaves out is in another
        found = [each for each in found if each.rule != "wrong note on left-out points"]
    return found


def _factor_of(title, cells):
    return next((name for name in cells[0].values if title.startswith(spoken(name))), None)


def _factors_in(labels, title, cells):
    words = {word for label in labels for word in label.split(", ")}
    return tuple(
        name
        for name in cells[0].values
        if any(
            names_values(word, {name: cell.values[name]}, title) for word in words for cell in cells
        )
    )


def _readings(chart, outcome, x, cells):
    """Yield the possible descriptions. A picture does not say which factors have got their colour."""
    facet = _factors_in([each for panel in chart.panels for each in panel.headings], "", cells)
    rows = _factor_of(chart.panels[0].y_title, cells)
    if rows:
        yield Description(x=x, y=(outcome,), color=(rows,), facet=facet, kind="heatmap")
        return
    legends = chart.panels[0].legends
    named = [name for each in legends for name in _factors_in(each.labels, each.title, cells)]
    for count in range(len(named) + 1):
        for colour in combinations(named, count):
            yield Description(x=x, y=(outcome,), color=colour, facet=facet)

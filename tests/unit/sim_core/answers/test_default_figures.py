"""A study without `figures` gets at most three descriptions, about the outcomes of its answer."""

import numpy as np
import pandas as pd
import pytest
import yaml

from quorumlab.sim_core.answers.of_points import findings_of_points, of_slice
from quorumlab.sim_core.figures.tables.captions import caption_of
from quorumlab.sim_core.settings.figures import Figure, as_yaml
from tests.support.statistics.figures import default_figures
from tests.support.statistics.run_records import rows_of, with_changes
from tests.support.statistics.sweeps import grid, labels_of, report_of, runs_of

BASE = {"a": 1, "b": 1, "c": 1, "d": 1}
AROUND_BASE = [BASE, *(BASE | {name: value} for name in BASE for value in (2, 3))]
SAMPLE = [
    dict(zip(BASE, row, strict=True)) for row in np.random.default_rng(1).random((60, 4)).tolist()
]


def linear(k, a, b=0, c=0, d=0):
    return 1000 * a + 300 * b + 100 * c + 30 * d + k


def findings_of(runs):
    return findings_of_points(labels_of(runs), runs, report_of(runs))


def described(runs, steps_of=None):
    """Return the fields of each figure, as a study that has them pasted reads them."""
    figures = default_figures(findings_of(runs), runs, steps_of)
    chosen = {name: each.figure for name, each in figures.items()}
    pasted = yaml.safe_load(as_yaml(chosen))["figures"]
    assert {name: Figure(**fields) for name, fields in pasted.items()} == chosen
    return pasted


@pytest.mark.parametrize(
    ("points", "roles"),
    [
        (grid(a=[1, 2, 3]), {}),
        (grid(a=[1, 2, 3], b=[1, 2]), {"color": "b"}),
        (grid(a=range(7), b=range(7)), {"color": "b", "kind": "heatmap"}),
        (grid(a=[1, 2, 3], b=[1, 2], c=[1, 2]), {"color": "b", "facet": "c"}),
    ],
)
def test_grid_has_one_figure_with_its_strongest_factor_on_the_axis(points, roles):
    assert described(runs_of(linear, points, 3)) == {"outcomes": {"x": "a", "y": "y", **roles}}


@pytest.mark.parametrize("points", [AROUND_BASE, SAMPLE], ids=["around a base", "sample"])
def test_four_factors_that_need_a_figure_each_get_three(points):
    found = described(runs_of(linear, points, 3))
    assert [(name, fields["x"]) for name, fields in found.items()] == [
        ("outcomes", "a"),
        ("over_b", "b"),
        ("over_c", "c"),
    ]


def steps_of(runs):
    steps = np.arange(5)
    frames = (
        pd.DataFrame({"run_id": run.run_id, "label": run.label, "step": steps}).assign(
            y=run.metrics["y"] * steps / 4
        )
        for run in rows_of(runs)
    )
    return [pd.concat(frames, ignore_index=True)]


def test_returned_list_is_not_said_to_go_by_steps():
    runs = runs_of(linear, grid(a=[1, 2]), 2)
    found = described(with_changes(runs, steps=1, horizon=1), steps_of)
    assert found["by_position"]["titles"] == {"step": "position in the series"}


def test_time_course_of_a_large_grid_follows_the_line_with_the_largest_change():
    runs = runs_of(lambda k, a, b: 100 * a + a * (b == 3) + k, grid(a=range(19), b=range(5)), 2)
    found = described(with_changes(runs, steps=5, horizon=5), steps_of)
    where = {"b": 3, "a": list(range(0, 19, 2))}
    assert found["over_time"] == {"x": "step", "y": "y", "color": "a", "where": where}


def test_caption_names_the_slice():
    runs = runs_of(linear, grid(a=[1, 2, 3]), 3)
    (figure,) = default_figures(of_slice(findings_of(runs), {"b": 2}), runs).values()
    assert caption_of(figure.tables).endswith("Where b is 2.")

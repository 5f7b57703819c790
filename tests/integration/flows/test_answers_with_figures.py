"""The answer is about what the study's figures show."""

import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, shared_project, write

MODEL = """
class Outbreak:
    def __init__(self, size=1, seed=0):
        self.size, self.t, self.cost, self.ill, self.idle = size, 0, 0, 0, 3

    def step(self):
        self.t += 1
        self.cost += self.size
        self.ill = self.size * max(0, 5 - abs(self.t - 5))
"""
STUDY = """
model: model.py:Outbreak
simulation: {steps: 12}
collect: {attributes: [cost, ill, idle]}
check_seed: false
"""
SWEEP = "points: {grid: ['parameters.size=1,2,4']}"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"model.py": MODEL}):
        yield


def sentences(name, *lines):
    write({f"conf/study/{name}.yaml": "\n".join([STUDY, *lines])})
    done = attempt(f"+study={name}", f"experiment.name={name}", "output.tables=true")
    assert done.code == 0, done.err
    found = [line[2:].strip() for line in done.out.splitlines() if line.startswith("•")]
    assert found[0] in call("compare", name, columns=400).out
    return found


def test_formula_of_a_figure_is_the_outcome_and_the_others_are_only_named():
    figures = "figures: {f: {x: size, y: [cost / size**2, 12 / size]}}"
    first, rest = sentences("formula", SWEEP, figures)
    assert first == "cost / size**2 falls with size (12 to 3)"
    assert rest == "cost and max(ill) also depend on size"
    means = quorumlab.load("formula").means
    assert means["cost / size**2"].tolist() == [12, 6, 3]
    assert means["max(ill)"].tolist() == [5, 10, 20]


def test_figure_over_time_stands_for_the_outcomes_of_its_series():
    first, *rest = sentences("course", SWEEP, "figures: {f: {x: step, y: 2 * ill, color: size}}")
    assert first == "the peak of ill rises with size (5 to 20)"
    assert "cost also depends on size" in rest


def test_metric_with_a_direction_keeps_its_best_point():
    lines = SWEEP, "figures: {f: {x: size, y: max(ill)}}", "metrics: {cost: lower}"
    first, second, best = sentences("best", *lines)
    assert first.endswith("ill rises with size (5 to 20)")
    assert second.endswith("rises with size (12 to 48)")
    assert best.startswith("size 1 has the lowest")


def test_verdicts_on_named_points_are_about_the_figure_too():
    points = "points: {small: [parameters.size=1], large: [parameters.size=4]}"
    first, *rest = sentences(
        "named", points, "figures: {f: {x: point, y: cost}}", "comparison: {deterministic: true}"
    )
    assert first.startswith("large is higher in cost")
    assert rest == ["the points also differ in max(ill)"]


def test_sweep_stores_verdicts_only_against_a_chosen_baseline():
    sentences("plain", SWEEP)
    sentences("based", SWEEP, "comparison: {baseline: grid_size-2}")
    for name, has_verdicts in (("plain", False), ("based", True)):
        folder = quorumlab.load(name).folder
        assert ('"verdict"' in (folder / "comparison.json").read_text()) == has_verdicts
    assert quorumlab.load("plain").compare(metrics=["cost"])["difference"].tolist() == [12, 36]

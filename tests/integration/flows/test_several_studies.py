"""`-m +study=a,b` joins studies into one experiment, and mistakes in a study's file get advice."""

import sys
from pathlib import Path

import pytest

import quorumlab
from quorumlab.flows.config.compose import compose_experiment, job_values
from quorumlab.flows.config.overrides import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.plan import plan_runs
from tests.support.commands.projects import command, shared_project, write

STUDIES = {
    "light": "parameters: {mass: 2}",
    "heavy": "parameters: {mass: 4}\noutcomes: {energy: mass * speed ** 2 / 2}",
    "named": """
        experiment: {replicates: 3, name: named}
        comparison: {baseline: b}
        output: {time: {unit: day}}
        points: {a: [parameters.mass=2], b: [parameters.mass=6]}
    """,
    "swept": """
        hydra: {sweeper: {params: {parameters.mass: "1,3"}}}
        figures: {speeds: {x: mass, y: speed}}
    """,
    "parts": """
        points: {grid: ["parameters.force=6,24"], control: [parameters.force=0]}
        figures: {speeds: {x: force, y: speed, where: {part: grid}}}
    """,
    "designed": """
        defaults: [{override /design: grid}]
        design: {factors: {parameters.mass: [8, 12]}}
    """,
    "seeded": "experiment: {seed: 7}",
    "short": "simulation: {steps: 2}\nparameters: {mass: 2}",
    "long": "simulation: {steps: 9}\nparameters: {mass: 4}",
    "other_energy": "outcomes: {energy: speed}",
    "drawn": "uncertainty: {factors: {parameters.force: [1, 2]}}",
}


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    files = {f"conf/study/{name}.yaml": text for name, text in STUDIES.items()}
    files["cart.py"] = "def simulate(mass=1, force=12):\n    return {'speed': force / mass}\n"
    files["rolling.py"] = """
        class Cart:
            def __init__(self, mass=1):
                self.mass, self.distance = mass, 0
            def step(self):
                self.distance += 12 / self.mass
                return {"distance": self.distance}
    """
    with shared_project(tmp_path_factory, files):
        yield


def model():
    return choose_model("cart.py:simulate", Path(sys.executable))


def composed(studies, *overrides):
    return compose_experiment([*model(), f"+study={studies}", *overrides], multirun=True)


def keys_of(studies):
    return [
        run.spec.run_key for run in plan_runs(*composed(studies, "experiment.replicates=1")).runs
    ]


@pytest.mark.parametrize("studies", ["heavy,light", "light,heavy"])
def test_each_study_is_a_point_and_outcomes_are_joined(studies):
    done = command(
        "cart.py:simulate",
        "-m",
        f"+study={studies}",
        "experiment.name=two",
        "experiment.keep_old=true",
    )
    assert done.code == 0, done.err
    means = quorumlab.load("two").means
    assert means["speed"].to_dict() == {"light": 6, "heavy": 3}
    assert means["energy"].to_dict() == {"light": 36, "heavy": 18}


def test_runs_are_those_of_each_study_alone():
    names = ["named", "swept", "parts", "designed", "heavy"]
    assert keys_of(",".join(names)) == [key for name in names for key in keys_of(name)]


def test_settings_of_the_experiment_are_merged():
    config, points = composed("heavy,named", "parameters.force=1,2")
    assert [point.label for point in points] == [
        "heavy_force-1",
        "heavy_force-2",
        *(f"named_{name}_force-{force}" for force in (1, 2) for name in "ab"),
    ]
    section = config.experiment
    assert (section.replicates, section.name, section.title) == (30, None, "heavy-named")
    assert (config.comparison.baseline, config.output.time.unit) == ("named_b_force-1", "day")


@pytest.mark.parametrize(
    ("baseline", "label"), [("heavy", "heavy"), ("named_b", "named_b"), ("b", "named_b")]
)
def test_baseline_of_the_command_may_be_in_any_study(baseline, label):
    config, _ = composed("light,heavy,named", f"comparison.baseline={baseline}")
    assert config.comparison.baseline == label


def test_point_of_two_studies_is_simulated_once():
    _, points = composed("light,named")
    assert [point.parts for point in points] == [("light", "named"), ("named",)]


def test_figure_shows_the_points_of_its_own_study():
    done = command("cart.py:simulate", "-m", "+study=swept,parts", "experiment.name=drawn")
    assert done.code == 0, done.err
    figures = composed("swept,parts")[0].figures
    assert {name: figure.where for name, figure in figures.items()} == {
        "swept_speeds": {"part": ["swept"]},
        "parts_speeds": {"part": ["parts_grid"]},
    }


@pytest.mark.parametrize(
    ("other", "key"),
    [("seeded", "experiment.seed"), ("other_energy", "outcomes.energy"), ("drawn", "uncertainty")],
)
def test_contradiction_is_refused_with_its_key(other, key):
    with pytest.raises(ConfigurationError, match=f"studies heavy and {other} differ in {key},"):
        composed(f"heavy,{other}")


def test_command_can_settle_a_contradiction():
    assert composed("heavy,seeded", "experiment.seed=3")[0].experiment.seed == 3


def test_studies_of_two_lengths_are_refused_until_the_command_sets_one():
    words = ("rolling.py:Cart", "-m", "+study=short,long", "experiment.name=lengths")
    refused = command(*words)
    assert "studies short and long differ in simulation.steps" in refused.err
    assert "setting it in the command" in refused.err
    done = command(*words, "simulation.steps=3")
    assert done.code == 0, done.err
    assert quorumlab.load("lengths").means["distance"].to_dict() == {"short": 18, "long": 9}


def test_settings_are_shown_for_one_study_only():
    with pytest.raises(ConfigurationError, match="one study at a time"):
        job_values([*model(), "+study=light,heavy"], multirun=True)


@pytest.mark.parametrize(
    ("text", "unquoted", "advice"),
    [
        ("parameters: {mass: 2, force: %s}", "${calc:2 * ${parameters.mass}}", "needs quotes"),
        ("parameters: {mass: 2, force: %s}", "${parameters.mass}", "needs quotes"),
        ("points: {grid: [%s]}", "parameters.mass=1,2", 'in quotes, as in "parameters.mass=1,2"'),
        ("points: {grid: [%s]}", "parameters.mass=a,b", 'in quotes, as in "parameters.mass=a,b"'),
    ],
)
def test_missing_quotes_get_advice(text, unquoted, advice):
    write({"conf/study/quotes.yaml": text % unquoted})
    with pytest.raises(ConfigurationError, match=advice):
        composed("quotes")
    write({"conf/study/quotes.yaml": text % f'"{unquoted}"'})
    composed("quotes")

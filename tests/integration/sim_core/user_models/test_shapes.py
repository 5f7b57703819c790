"""Models that are built by a function, decorated or set up by assignment give what they give by hand."""

import random
import re
import runpy
import subprocess
import sys
import textwrap

import pytest

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.sim_core.runs.steps.series import decode_values
from quorumlab.sim_core.user_models.process.pool import loaded_model_of
from tests.support.commands.projects import attempt, first_run, ran, shared_project, write
from tests.support.own_models.without_ledger import SEEDS, Project, warnings_of

WALKS = """
    import functools
    import random

    class Walk:
        def __init__(self, stride=1, seed=0):
            self.rng, self.stride, self.position = random.Random(seed), stride, 0.0

        def step(self):
            self.position += self.stride * self.rng.random()

        def metrics(self):
            return {"position": self.position}

    def build(stride=1, seed=0):
        return Walk(2 * stride, seed)

    def finished(seed=0):
        walk = build(seed=seed)
        walk.step()
        return walk

    @functools.lru_cache
    def area(size=(2, 3), scale=1.0, seed=0):
        return {"area": size[0] * size[1] * scale}

    class Dice:
        def __init__(this, sides=6, seed=0):
            this.rng, this.sides = random.Random(seed), sides

        @functools.lru_cache
        def run(self, throws=3):
            return sum(self.rng.randint(1, self.sides) for _ in range(throws))

        def throw(dice, throws=3):
            return dice.run(throws)

    class Formulas:
        def square(side):
            return side * side
"""
LINK = """
    import random

    class Link:
        def __init__(self, seed=0):
            self.rng, self.loss, self.delivered = random.Random(seed), 0.0, 0

        def send(self, packets=100):
            self.delivered += sum(self.rng.random() >= self.loss for _ in range(packets))

        def step(self):
            self.send()
"""
FILES = {
    "walks.py": WALKS,
    "link.py": LINK,
    "unused.py": r'pattern = "\d"',  # its SyntaxWarning would fail these tests
    "clinic.py": "import random\nBEDS = 3\nSEED = 1\nrandom.seed(SEED)\nwaits = [random.random()]\n",
    "of_area.py": """
        def got(result, size, scale, seed):
            return {"is_tuple": type(size) is tuple, "width": size[0], "scale": scale, "seed": seed}

        def kept(result, scale=70, offset=6):
            return scale + offset
    """,
    "of_dice.py": "def share(model, result, *, sides, throws):\n    return result / sides / throws",
    "of_walk.py": "def strides(model, stride):\n    return model.position / stride",
    "of_clinic.py": "def load(script, BEDS, SEED):\n    return script.waits[0] / BEDS + SEED",
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES) as folder:
        yield Project(folder, {})


def by_hand(name, file="walks.py"):
    return runpy.run_path(file)[name]


def positions(walk, n_steps):
    return [walk.step() or walk.position for _ in range(n_steps)]


def checked(project, model, *overrides):
    """Return a run whose plain script has given the same numbers."""
    run = project.run(model, *overrides, is_checked=True)
    assert (run.details["reproducible"], warnings_of(run)) == (True, "")
    return run


def test_model_that_a_function_returns_is_stepped(project):
    settings = "parameters.stride=3", "simulation.steps=4", "collect.reporters=of_walk.py"
    expected = positions(by_hand("build")(3, SEEDS[0]), 4)
    run = checked(project, "walks.py:build", *settings)
    assert run.series == {"position": expected, "strides": [each / 3 for each in expected]}


@pytest.mark.usefixtures("project")
def test_model_that_a_function_returns_resumes():
    spec = first_run("walks.py:build", "simulation.steps=8", "checkpoint.every=5")
    running = simulate(spec)
    first = next(running)
    loaded_model_of(spec.config).process().close()
    running.close()
    (last,) = simulate(spec, first.checkpoint)
    expected = positions(by_hand("build")(1, SEEDS[0]), 8)
    assert decode_values(last.series["position"]) == expected[5:]


@pytest.mark.parametrize("steps", [(), ("simulation.steps=1",)])
def test_finished_model_takes_no_further_step(project, steps):
    expected = by_hand("finished")(SEEDS[0]).metrics()
    assert project.run("walks.py:finished", *steps).metrics == expected


@pytest.mark.usefixtures("project")
def test_sweep_cannot_mix_a_call_with_steps():
    refused = attempt("-m", "--model", "walks.py:build", "simulation.steps=1,3")
    assert (refused.code, "at least 2 steps" in refused.err) == (2, True)


@pytest.mark.parametrize("model", ["Dice", "Dice.run", "Dice.throw"])
def test_method_gets_its_object(project, model):
    settings = "parameters.throws=5", "collect.reporters=of_dice.py"
    total = by_hand("Dice")(6, SEEDS[0]).run(5)
    run = checked(project, f"walks.py:{model}", *settings)
    assert run.metrics == {"share": total / 6 / 5, "result": total}


def test_class_may_only_group_functions(project):
    assert project.run("walks.py:Formulas.square", "parameters.side=3").metrics == {"result": 9}


def test_reporter_gets_the_arguments_of_the_run_and_keeps_only_other_defaults(project):
    run = checked(project, "walks.py:area", "parameters.size=[4,5]", "collect.reporters=of_area.py")
    got = {"got.is_tuple": 1, "got.width": 4, "got.scale": 1, "got.seed": SEEDS[0]}
    assert run.metrics == got | {"kept": 7, "area": 20}


@pytest.mark.usefixtures("project")
def test_reporter_of_a_script_gets_its_variables_and_constants():
    done = ran("--model", "clinic.py", "parameters.BEDS=4", "collect.reporters=of_clinic.py")
    assert done.values("load") == [random.Random(seed).random() / 4 + seed for seed in SEEDS[:2]]
    assert not done.warnings


@pytest.mark.parametrize(
    ("model", "setting", "call"),
    [
        ("Link.send", "collect.attributes=[delivered]", lambda link: link.send()),
        ("Link", "simulation.steps=2", lambda link: (link.step(), link.step())),
    ],
)
def test_function_in_the_error_assigns_the_attribute(project, tmp_path, model, setting, call):
    with pytest.raises(ConfigurationError, match="no parameter 'loss'") as refused:
        first_run(f"link.py:{model}", "parameters.loss=0.3", setting)
    pattern = r"(?s)save it as (\S+), and use --model (\S+)(.*?)\n\n(.*)"
    file, wrapper, settings, code = re.search(pattern, str(refused.value)).groups()
    link = by_hand("Link", "link.py")(SEEDS[0])
    link.loss = 0.3
    call(link)
    adapted = Project(tmp_path, {"link.py": textwrap.dedent(LINK), file: textwrap.dedent(code)})
    run = adapted.run(wrapper, "parameters.loss=0.3", *(settings.split() or [setting]))
    assert run.metrics["delivered"] == link.delivered


def test_function_in_the_error_steps_a_method_of_another_name(project, tmp_path):
    model = """
        class Clock:
            def __init__(self, speed=1):
                self.speed = speed
                self.hands = 0

            def tick(self, extra=0):
                self.hands += self.speed + extra
    """
    write({"clock.py": model})
    with pytest.raises(ConfigurationError, match=r"If tick\(\) is one step") as refused:
        first_run("clock.py:Clock.tick", "simulation.steps=4")
    pattern = r"(?s)save it as (\S+), and use --model (\S+) (\S+)\n\n(.*)"
    file, wrapper, setting, code = re.search(pattern, str(refused.value)).groups()
    adapted = Project(tmp_path, {"clock.py": textwrap.dedent(model), file: textwrap.dedent(code)})
    run = adapted.run(wrapper, setting, "parameters.speed=2", "parameters.extra=1")
    assert run.series["hands"] == [3, 6, 9, 12]


def test_parquet_file_gives_what_a_csv_file_gives(project):
    model = """
        import pandas as pd

        def save(kind="parquet", index="day"):
            table = pd.DataFrame({"day": [1, 2], "ward": ["a", "b"], "wait": [0.1 + 0.2, 1 / 3]})
            getattr(table.set_index(index)[["wait"]], f"to_{kind}")(f"out.{kind}")
    """
    write({"saving.py": model})
    parquet = "saving.py:save", "collect.file=out.parquet"
    run = project.run(*parquet, is_checked=True)
    assert run.series == {"day": [1, 2], "wait": [0.1 + 0.2, 1 / 3]}
    assert run.details["reproducible"]
    by_ward = project.run(*parquet, "parameters.index=ward").metrics
    csv = "saving.py:save", "collect.file=out.csv", "parameters.kind=csv", "parameters.index=ward"
    cells = {"a": 0.1 + 0.2, "b": 1 / 3}
    # A run also stores each column's last value, in case other runs repeat a label.
    assert by_ward == project.run(*csv).metrics == cells | {"wait": 1 / 3}


def test_parquet_needs_pyarrow_before_the_runs(tmp_path, monkeypatch):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "bare"], check=True)
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    write({"m.py": "def run(): pass"})
    refused = attempt("--model", "m.py:run", "--python", "../bare", "collect.file=out.parquet")
    assert refused.code == 2
    assert "lacks PyArrow. Install pyarrow there" in refused.err

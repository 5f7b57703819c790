"""`-m +study=a,b` runs each study as if alone, and mistakes in a study's file get advice."""

import csv
import json
import shlex
import sys
from pathlib import Path

import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.inline import call
from tests.support.commands.projects import SETTINGS, shared_project, write

TRIP = """
    class Trip:
        def __init__(self, dt=1.0, speed=10, load=2):
            self.dt, self.speed, self.km = dt, speed, 0.0

        def step(self):
            self.km += self.speed * self.dt

        def metrics(self):
            return {"km": self.km}
"""
CART = "model: cart.py:simulate\n"
STUDIES = {
    "coarse": """
        model: trip.py:Trip
        simulation: {steps: 4}
        points: {grid: ["parameters.speed=10,20"]}
        output: {time: {unit: hour, per_step: 1}}
        outcomes: {km_per_tonne: km / load}
        figures: {way: {x: step, y: km, color: speed}, total: {x: speed, y: km}}
    """,
    "fine": """
        model: trip.py:Trip
        simulation: {steps: 8}
        parameters: {dt: 0.25}
        points: {grid: ["parameters.speed=10,20"]}
        output: {time: {unit: hour, per_step: 0.25}}
        outcomes: {load: km / 100}
        figures: {total: {x: speed, y: km}}
    """,
    "light": CART + "parameters: {mass: 2}\nexperiment: {name: light}",
    "heavy": CART + "parameters: {mass: 4}\nexperiment: {name: heavy}",
    "failing": CART + "points: {a: [parameters.mass=1], b: [parameters.mass=0]}",
    "misspelt": CART + "parameters: {mas: 2}",
    "queued": CART + "defaults: [{override /executor: slurm}]\nexecutor: {sbatch: --array=1-9}",
    "undrawable": CART + "figures: {f: {x: mass, y: speed, color: weight}}",
}


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    files = {f"conf/study/{name}.yaml": text for name, text in STUDIES.items()}
    files["cart.py"] = "def simulate(mass=1, force=12):\n    return {'speed': force / mass}\n"
    files["trip.py"] = TRIP
    with shared_project(tmp_path_factory, files):
        yield


def composed(studies):
    model = choose_model("cart.py:simulate", Path(sys.executable))
    return compose_experiment([*model, f"+study={studies}"], multirun=True)


def run(studies, workspace, *words):
    given = {word.partition("=")[0] for word in words}
    usual = [word for word in SETTINGS if word.partition("=")[0] not in given]
    return call(
        "run", "-m", f"+study={studies}", f"workspace={workspace}", *usual, *words, columns=400
    )


def column(file, name):
    return [float(row[name]) for row in csv.DictReader(file.read_text("utf-8-sig").splitlines())]


def stored(folder):
    runs = json.loads((folder / "summary.json").read_text())["runs"]
    tables = {file.name: file.read_text() for file in folder.glob("plots/*.csv")}
    return [(each["run_id"], each["metrics"]["km_per_tonne"]) for each in runs], tables


def test_each_study_gives_what_it_gives_alone_and_the_last_line_compares_them(tmp_path):
    done = run("fine,coarse", tmp_path / "both", "output.plots=true")
    assert done.code == 0, done.err
    coarse, fine = sorted(tmp_path.glob("both/experiments/*"))
    assert column(coarse / "plots/total.csv", "value") == [40, 80]
    assert column(fine / "plots/total.csv", "value") == [20, 40]
    assert max(column(coarse / "plots/way.csv", "time")) == 4
    assert run("coarse", tmp_path / "alone", "output.plots=true").code == 0
    assert stored(tmp_path / "alone/experiments" / coarse.name) == stored(coarse)

    _, *words = shlex.split(done.out.splitlines()[-1].partition(": ")[2])
    assert words[:3] == ["compare", fine.name, coarse.name]
    compared = call(*words, "--csv", str(tmp_path / "rows.csv"), columns=400)
    assert "outcomes left out: load" in compared.out
    means = column(tmp_path / "rows.csv", "mean")  # after fine's first point
    assert (means[::2], means[1::2]) == ([40, 40, 80], [20, 20, 40])  # the figures' km, and km / 2


def test_other_sweeps_apply_to_each_study_and_a_failure_stops_no_other(tmp_path):
    done = run("light,failing,heavy", tmp_path, "parameters.force=12,24")
    assert (done.code, "did not finish: failing" in done.err) == (1, True), done
    assert "quorumlab compare light heavy" in done.out.splitlines()[-1]
    for name, speeds in {"light": [6, 12], "heavy": [3, 6]}.items():
        assert quorumlab.load(name, workspace=tmp_path).means["speed"].tolist() == speeds


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("light,misspelt", "conf/study/misspelt.yaml"),
        ("light,undrawable", "weight"),
        ("light,absent", "absent"),
        ("light,light", "Write each value once"),
        ("light,heavy experiment.name=one", "Leave experiment.name out of the command"),
        ("light,heavy --watch", "--watch follows one study"),
        ("light,heavy --cfg job", "one study at a time"),
    ],
)
def test_mistake_is_refused_before_the_first_study_runs(line, reason, tmp_path):
    studies, *words = line.split()
    done = run(studies, tmp_path / "w", *words)
    assert (done.code, reason in done.err) == (2, True), done
    assert not list(tmp_path.glob("w/experiments/*"))


def test_later_study_takes_its_name_from_an_experiment_with_other_settings(tmp_path):
    assert run("heavy", tmp_path, "experiment.seed=5").code == 0
    assert run("light,heavy", tmp_path).code == 0
    (old,) = tmp_path.glob("experiments/heavy-2*")
    seeds = [
        quorumlab.load(name, workspace=tmp_path).config.experiment.seed
        for name in (old.name, "heavy")
    ]
    assert seeds == [5, 1]


def test_options_of_a_later_job_are_checked_first(tmp_path):
    words = [word for word in SETTINGS if not word.startswith("executor=")]
    done = call("run", "-m", "+study=light,queued", f"workspace={tmp_path}", *words)
    assert (done.code, "Leave out --array" in done.err) == (2, True), done
    assert not list(tmp_path.glob("experiments/*"))


def test_dry_run_estimates_each_study(tmp_path):
    done = run("light,heavy", tmp_path, "--dry-run")
    lines = [line.split() for line in done.out.splitlines() if line.startswith("experiment ")]
    assert lines == [["experiment", "light"], ["experiment", "heavy"]]
    assert not list(tmp_path.glob("experiments/*"))


def test_python_takes_one_study():
    with pytest.raises(ConfigurationError, match=r"Choose one, as in \+study=light,"):
        quorumlab.run("+study=light,heavy")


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

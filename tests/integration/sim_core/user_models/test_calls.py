"""Models that run in one call get their arguments and seed, start clean, and have their results read."""

import random
import sys
import textwrap

import numpy as np
import pytest
from rich.console import Console

import quorumlab
from quorumlab.flows.cli.commands.clean.deletion import delete_named
from quorumlab.flows.cli.commands.export.files import export_experiment
from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from tests.support.own_models.without_ledger import SEEDS, Project, warnings_of

MODELS = """
import random

def by_age(risk={1: 0.2, 2: 0.5}): return risk.get(2, 0.0)
def no_default(risk): return risk.get(2, 0.0)
def corner(exits=((0, 0), (4, 4))): return (4, 4) in exits
def mix(shares={"car": 0.5, "bus": 0.5}): return sum(shares.values())
def pair(): return 2.0, 0.5
def nested(): return {"days": 3, "wait": {"mean": 2.0}, "queue": [1, 3, 2], "city": object()}
def named():
    wait, busy = 2, 0.5
    return wait, busy
def main():
    print("wait: 2 min")
    return 0

class Scenario:
    def __init__(self, beds=1, seed=7): self.beds, self.seed = beds, seed
class Ward(Scenario):
    def run(self, load=6): return load / self.beds
    def quietly(self): self.wait = 6 / self.beds
class Odd:
    def __init__(self, beds=2): self.wait = 6 / beds
LARGE = Scenario(3)
def one_run(scenario: Scenario): return 6 / scenario.beds
def untyped(scenario): return 6 / scenario.beds

def other_name(random_seed=42): return random.Random(random_seed).random()
def own_name(stream=42): return random.Random(stream).random()
def numbered(rep=0): return random.Random(rep).random()
def inside(scenario: Scenario): return random.Random(scenario.seed).random()
def in_dict(config={"seed": 1}): return random.Random(config["seed"]).random()
def generator(rng=None): return (rng or random.Random()).random()
def annotated(source: random.Random): return source.random()
def unseeded(): return random.SystemRandom().random()
def lazy():
    import numpy
    return numpy.random.random()

def unclosed():
    global OUT
    OUT = open("out.csv", "w")
    print("n", *range(5000), sep="\\n", file=OUT)

CALLS = []
def leaky(seed):
    CALLS.append(1)
    if seed == 996108454: Scenario.contacts = 2
    return {"calls": len(CALLS), "contacts": getattr(Scenario, "contacts", 10)}
"""
FILES = {
    "m.py": MODELS,
    "shop/resource.py": "TILLS = 4",
    "shop/model.py": "from resource import TILLS\ndef run(): return TILLS",
    "town/__init__.py": "",
    "town/people.py": "RATE = 2",
    "town/model.py": "from .people import RATE\ndef run(): return RATE",
    "town/script.py": "from people import RATE\ndef run(): return RATE",
    "app/settings/config.yaml": "defaults: [{ward: small}, _self_]\nload: 6\ntwice: ${load}\nseed: 1",
    "app/settings/ward/small.yaml": "beds: 1",
    "app/settings/ward/large.yaml": "beds: 4",
    "app/app.py": """import hydra
@hydra.main("settings", "config", version_base=None)
def main(cfg): return {"wait": cfg.twice / cfg.ward.beds, "got": cfg.seed}
@hydra.main(version_base=None)
def bare(cfg): return 6 / cfg.beds
""",
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return Project(tmp_path_factory.mktemp("calls"), FILES)


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("m.py:by_age", 0.5),
        ("m.py:by_age parameters.risk={1:0.9}", 0.5),
        ("m.py:no_default parameters.risk={2:0.9}", 0.9),
        ("m.py:corner", 1),
        ("m.py:corner parameters.exits=[[4,4]]", 1),
        ("m.py:mix parameters.shares={bike:1.0}", 2),
        ("m.py:mix parameters.shares={bike:1.0,_replace_:true}", 1),
        ("m.py:pair collect.names=[wait,busy]", {"wait": 2, "busy": 0.5}),
        ("m.py:named", {"wait": 2, "busy": 0.5}),
        ("m.py:main", {"wait": 2, "result": 0}),
        ("m.py:one_run parameters.scenario.beds=2", 3),
        ("m.py:untyped classes.scenario=Scenario parameters.scenario.beds=2", 3),
        ("m.py:untyped classes.scenario=LARGE", 2),
        ("m.py:Ward parameters.beds=2 parameters.load=8", 4),
        ("m.py:Ward.quietly parameters.beds=2", {"wait": 3}),
        ("m.py:unclosed collect.file=out.csv", {"n": 4999}),
        ("shop/model.py:run", 4),
        ("town/model.py:run", 2),
        ("town/script.py:run", 2),
        ("app/app.py:bare parameters.beds=2", 3),
        ("app/app.py:main parameters.ward=large parameters.load=8", {"wait": 2, "got": SEEDS[0]}),
    ],
)
def test_model_gives_what_a_direct_call_gives(project, command, expected):
    expected = expected if isinstance(expected, dict) else {"result": expected}
    found = project.run(*command.split(), is_checked=True)
    assert found.metrics == expected
    assert found.details["reproducible"], "its script gives other numbers"


def test_series_are_kept_and_what_is_dropped_is_named(project):
    found = project.run("m.py:nested")
    assert found.metrics == {"days": 3, "wait.mean": 2, "queue": 2}
    assert list(found.series["queue"]) == [1, 3, 2]
    assert "city" in warnings_of(found)
    assert "queue" not in warnings_of(found)


def test_misspelt_name_of_a_nested_object_is_refused(project):
    with pytest.raises(ConfigurationError, match="did you mean beds"):
        project.run("m.py:one_run", "parameters.scenario.bed=2")


@pytest.mark.parametrize(
    "command",
    [
        "other_name",
        "own_name seed_parameter=stream",
        "numbered",
        "inside",
        "in_dict",
        "generator seed_type=random",
        "annotated",
    ],
)
def test_seed_arrives_and_is_recorded(project, command):
    found = [
        (run.details["seed"], run.metrics["result"])
        for run in project.runs(*f"m.py:{command}".split())
    ]
    assert found == [(seed, random.Random(seed).random()) for seed in SEEDS]


def test_seed_can_fit_a_signed_integer(project):
    full, signed = (
        project.runs("echo {seed}", f"seed_type={kind}", n=5) for kind in ("int", "int31")
    )
    assert max(run.metrics["result"] for run in full) >= 2**31
    assert all(run.metrics["result"] == run.details["seed"] < 2**31 for run in signed)


def test_library_that_is_imported_during_the_run_is_seeded(project):
    assert project.run("m.py:lazy").metrics["result"] == np.random.RandomState(SEEDS[0]).random()


def test_seed_that_does_not_arrive_is_reported(project):
    assert project.run("m.py:unseeded", is_checked=True).details["reproducible"] is False
    fixed = project.run("m.py:other_name", "parameters.random_seed=42")
    assert fixed.metrics["result"] == random.Random(42).random()
    with pytest.raises(ModelFailed, match="seed_type=numpy"):
        project.run("m.py:generator")


@pytest.mark.parametrize(
    ("isolation", "calls", "contacts"), [("fork", 1, 10), ("process", 1, 10), ("none", 2, 2)]
)
def test_only_runs_without_isolation_share_state(project, isolation, calls, contacts):
    _, second = project.runs("m.py:leaky", f"isolation={isolation}")
    assert second.metrics == {"calls": calls, "contacts": contacts}


@pytest.mark.parametrize(
    ("top", "expected"),
    [
        ("TOWN = random.random()", lambda rng: rng.random() - rng.random()),
        (
            "random.seed(4); TOWN = random.random()",
            lambda rng: random.Random(4).random() - rng.random(),
        ),
        (
            "assert not hasattr(random, 'once'); random.once = TOWN = random.random()",
            lambda rng: rng.random() - rng.random(),
        ),
    ],
)
def test_import_that_draws_numbers_is_seeded_for_each_run(tmp_path, top, expected):
    project = Project(
        tmp_path, {"m.py": f"import random\n{top}\ndef run(): return TOWN - random.random()"}
    )
    for run, seed in zip(project.runs("m.py:run", is_checked=True), SEEDS, strict=True):
        assert run.metrics["result"] == expected(random.Random(seed))
        assert run.details["reproducible"]


def test_runs_share_neither_a_generator_nor_a_file_of_the_import(tmp_path):
    files = {
        "draws.py": "import numpy\nRNG = numpy.random.default_rng()\ndef run(): return RNG.random()",
        "reads.py": "DATA = open('data.txt')\ndef run(): return len(DATA.read())",
        "data.txt": "abc",
    }
    project = Project(tmp_path, files)
    assert len({run.metrics["result"] for run in project.runs("draws.py:run")}) == 2
    assert [run.metrics["result"] for run in project.runs("reads.py:run")] == [3, 3]


def test_wrapper_in_the_error_runs(tmp_path):
    with pytest.raises(ConfigurationError, match=r"--model wrapper\.py:run") as raised:
        Project(tmp_path, {"m.py": MODELS}).run("m.py:Odd")
    wrapper = textwrap.dedent(str(raised.value).partition("\n\n")[2])
    assert Project(tmp_path, {"wrapper.py": wrapper}).run("wrapper.py:run").metrics == {"wait": 3}


@pytest.mark.parametrize("value", ["a  b", "$(echo x)", '"*\\n', ""])
def test_command_gets_a_value_as_it_is(project, value):
    command = """printf '<%s>' {v} "{v}" '{v}' "$(printf %s {v})" {x:.2f}; echo; echo n: 1"""
    found = project.run(command, f"parameters.v='{value}'", "parameters.x=0.5")
    assert found.files["printed.txt"].decode() == f"<{value}>" * 4 + "<0.50>\nn: 1\n"


def test_python_in_a_command_is_the_chosen_one(project, monkeypatch):
    monkeypatch.setenv("PATH", "/usr/bin:/bin")
    found = project.run("python3 -c 'import sys; print(sys.prefix); print({seed})'")
    assert found.files["printed.txt"].decode().splitlines()[0] == sys.prefix


@pytest.mark.nightly
def test_only_the_end_of_long_output_is_read_and_kept(project):
    found = project.run("head -c 80000000 /dev/zero; sleep 1; echo; echo n: {seed}")
    assert found.metrics == {"n": SEEDS[0]}
    assert len(found.files["printed.txt"]) == 256 * 1024
    assert "Only the last 16 MiB" in warnings_of(found)


def test_old_result_file_is_not_taken_for_a_new_one(tmp_path):
    with pytest.raises(ModelFailed, match="wrote no such files"):
        Project(tmp_path, {"out.csv": "a\n1"}).run("true {seed}", "collect.file=out.csv")


def test_each_run_has_its_own_files_until_its_experiment_is_deleted(tmp_path, monkeypatch):
    script = 'echo "{\\"beds\\": $1}" > result.json; echo $1 > only-$1.txt; sleep 0.3; echo bye'
    monkeypatch.chdir(Project(tmp_path / "project", {"sim.sh": script}).folder)
    workspace = tmp_path / "workspace"
    done = quorumlab.run(
        *("collect.file=result.json", "experiment.replicates=1", "executor=processes"),
        *("tracking=off", "output.plots=false", "validation=off"),
        points={f"b{n}": [f"parameters.beds={n}"] for n in range(4)},
        model="sh sim.sh {beds}",
        workspace=workspace,
        quiet=True,
    )
    assert list(done.runs["beds"]) == [0, 1, 2, 3]
    assert (
        sum(record.details.get("reproducible", 0) for record in done._results.all_runs.each()) == 1
    )
    export_experiment(workspace, done.name, tmp_path / "export", Console(quiet=True))
    for n, run_id in enumerate(done.runs["run_id"]):
        assert done.files(run_id)["written/result.json"].read_text() == f'{{"beds": {n}}}\n'
        assert (done.folder / "files" / f"b{n}" / "0" / f"only-{n}.txt").read_text() == f"{n}\n"
        assert (tmp_path / "export" / "run_files" / run_id / "printed.txt").read_text() == "bye\n"
    delete_named(workspace, done.name, Console(quiet=True))
    assert not list((workspace / "run_files").iterdir())

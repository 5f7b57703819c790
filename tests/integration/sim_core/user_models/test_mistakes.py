"""Mistakes in the settings and the results of a user's model, and what the command says to each."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import NUMBERS, SETTINGS, command, ran, results, shared_project
from tests.support.own_models.agentpy_like import GROWTH, LIBRARY

FILES = {
    "m.py": """
        def f(x=1, seed=0):
            return x

        def pair(seed=0):
            return 1, 2

        def twice(seed=0):
            return {"a.b": 1, "a": {"b": 2}}

        def long_name(seed=0):
            return {"n" * 2001: 1}

        def writes(name="", size=3, seed=0):
            with open(name, "w") as file:
                file.truncate(size)

        def without_header(seed=0):
            with open("numbers.csv", "w") as file:
                file.write("3\\n5\\n")

        class Steps:
            def __init__(self, k=1, seed=0):
                self.k = k
                self.total = 0

            def step(self):
                self.total += self.k

        class Silent:
            def step(self):
                pass
    """,
    "unseeded.py": """
        import random

        class Noise:
            def __init__(self, seed=0):
                self.total = 0

            def step(self):
                self.total += 1
                random.seed(random.SystemRandom().random())
    """,
    "dosed.py": """
        import mesa

        class Ward(mesa.Model):
            def step(self, dose): ...
    """,
    "process.py": """
        from simpy import Timeout

        def car(seed=0):
            yield Timeout()
    """,
    "simpy/__init__.py": "class Timeout: ...",
    "growth.py": GROWTH,
    "factory.py": """
        from growth import Growth

        def make(seed=0):
            return Growth()
    """,
    **LIBRARY,
    "at_import.py": """
        with open("size.txt") as file:
            SIZE = int(file.read())

        def f(seed=0):
            return 2 * SIZE
    """,
    "size.txt": "{{size}}",
    "os.py": "def f(seed=0): return 1",
    "quiet.py": "print('hello')",
    "reporters/time.py": "def doubled(model): return 2 * model.total",
    "reporters/doubling.py": "def doubled(model): return 2 * model.total",
    "reporters/empty.py": "def counts(model): return {}",
    "app.py": """
        import hydra

        @hydra.main(version_base=None)
        def main(config):
            return 1
    """,
    "answer.sh": 'read request; cat "answers/$1"',
    "answers/text": "hello\n",
    "answers/late": '{"step": 4, "metrics": {"a": 1}}\n',
    "answers/empty": '{"done": true, "metrics": {}}\n',
    "answers/unfinished": '{"step": 1, "metrics": {"a": 1}}\n',
}
SEARCH = (
    "--model",
    "m.py:f",
    "+optimise.factors={parameters.x: [1, 2]}",
    "optimise.metric=result:lower",
)
PROGRAM = "run_as=program simulation.steps=3"

REFUSED = {
    "app.py:main parameters.hydra.verbose=true": "parameters.hydra.verbose is not a key of the application",
    "m.py:f parameters=5": "parameters takes names and values: parameters.NAME=VALUE",
    "m.py:f run_as=command": "run_as=command is for commands, but m.py:f runs in Python",
    "m.py:f stop_when=done": "stop_when is for a class that is run by step(), but m.py:f is not",
    "m.py:f collect.again=true": "collect.again is for a class that is run by step()",
    "m.py:Steps collect.every=0": "expected 1 for every collection, N for every Nth, or -1",
    "m.py:f collect.patterns.a=wait": "collect.patterns.a: needs one pair of parentheses",
    "m.py:f \"collect.patterns.a='wait ('\"": "collect.patterns.a: is not a valid regular",
    "m.py:Steps \"collect.patterns.a='wait (.)'\"": "For a model with steps, set collect.file too",
    "m.py:f collect.file=a.parquet \"collect.patterns.a='wait (.)'\"": "cannot search a Parquet",
    "m.py:f parameter_file=gone.json": "parameter_file: there is no file gone.json",
    "m.py:f templates=[gone.txt]": "templates: there is no file gone.txt",
    "m.py:f parameter_file=../elsewhere/p.json": "each run needs its own copy of ../elsewhere/p.json",
    "m.py:f python=./size.txt": "python=size.txt failed to start: Permission denied",
    "m.py:f hydra.job.env_copy=[OMP_NUM_THREADS]": "Set hydra.job.env_set.OMP_NUM_THREADS=VALUE",
    "m.py:f \"hydra.job.env_copy=['A B']\"": "expected the name of a variable, without a space or =",
    "m.py:Steps intervention.step=1 intervention.apply=close": "as FILE.py:NAME, and not 'close'",
    "m.py:Steps intervention.step=1 design.kind=one_at_a_time "
    "'+design.factors={intervention.k: [1, 2]}'": "Set that value: intervention.k=VALUE",
    "os.py:f": "os.py has the same name as another Python module: rename it",
    "m.py:Steps collect.reporters=reporters/time.py": "time.py has the same name as another",
    "dosed.py:Ward parameters.dose=1": "step() of dosed.py:Ward needs dose, but this version",
    "growth.py:Growth parameters.steps=2 simulation.steps=3": "simulation.steps=3: set only one",
    "factory.py:make simulation.steps=3": "returns an AgentPy model, which only its run() can step",
    "m.py:f 'parameters.x=${calc:`a`+1}'": "expected no backticks",
    "m.py:Steps \"comparison.metrics=['max(total)/2']\"": "For arithmetic, name an outcome",
    "m.py:f -m parameters.x=1,2 '+comparison.where={x: 1}' comparison.baseline=x-2": (
        "the baseline x-2 is not in this slice. Choose one of x-1"
    ),
}
FAILED = {
    "m.py:pair collect.names=[a,b,c]": "collect.names has 3 names, but the model returned 2 values",
    "m.py:twice": "the model reports two metrics named 'a.b': rename one",
    "m.py:long_name": "the name is longer than 2,000 bytes. Shorten it",
    "m.py:Steps simulation.steps=1 collect.attributes=[totl]": (
        "has no attribute 'totl'. There are: k, total"
    ),
    "m.py:f collect.file=/results/a.csv": "must be relative, or runs would share the file",
    "m.py:writes collect.file=a.parquet parameters.name=a.parquet": "a.parquet cannot be read",
    f"m.py:writes collect.file=a.csv parameters.name=a.csv parameters.size={2**24 + 1}": (
        "collect.file=a.csv is larger than 16 MiB: write a summary"
    ),
    "process.py:car": "the model is a SimPy process, which an environment must run",
    "quiet.py": "quiet.py reported no number. Print lines such as 'wait: 2.5'",
    "m.py:Silent simulation.steps=3 collect.reporters=reporters/empty.py": "gave a number: counts() returned {}",
    "'echo hello' run_as=command": "the command reported no number. Print a JSON object",
    "'echo {x:d}' parameters.x=0.5": "cannot fill in {x} from 0.5: Unknown format code 'd'",
    f"'sh answer.sh text' {PROGRAM}": """{"done": true, "metrics": {...}}, not 'hello'""",
    f"'sh answer.sh late' {PROGRAM}": "the program reported step 4, but steps go from 1 to 3",
    f"'sh answer.sh empty' {PROGRAM}": 'expected metrics such as {"sheep": 120}, not {}',
    f"'sh answer.sh unfinished' {PROGRAM}": "the program ended without an answer",
}
WARNED = {
    "m.py:Steps intervention.step=5 intervention.k=2 simulation.steps=3": (
        "intervention.step=5 is never reached in 3 steps"
    ),
    "unseeded.py:Noise collect.reporters=reporters/doubling.py simulation.steps=2": (
        "could not be checked, because two runs without them differ too"
    ),
}


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, FILES) as folder:
        os.environ["XDG_STATE_HOME"] = str(tmp_path_factory.mktemp("state"))
        os.environ.update({"OMP_NUM_THREADS": "1", "A B": "1"})
        elsewhere = tmp_path_factory.mktemp("elsewhere", numbered=False)
        (elsewhere / "p.json").write_text('{"x": 1}')
        yield folder


def answer_to(line):
    """Return the exit code, and the error with paths from the project's folder."""
    done = command(*shlex.split(line), f"experiment.name=e{next(NUMBERS)}")
    assert "Traceback" not in done.err
    return done.code, " ".join(done.err.replace(f"{Path.cwd()}/", "").split())


@pytest.mark.parametrize(("line", "words"), REFUSED.items(), ids=list(REFUSED))
def test_wrong_setting_is_refused_before_any_run(line, words):
    code, error = answer_to(line)
    assert words in error
    assert code == 2


@pytest.mark.parametrize(
    ("setting", "words"),
    [
        ("+comparison.where={x: 1}", "so they have no slices. Leave it out"),
        ("+figures.a={y: result}", "draws its own charts. Remove the setting `figures`"),
    ],
)
def test_search_refuses_the_settings_of_a_sweep(setting, words):
    done = call("optimise", *SEARCH, *SETTINGS, setting, columns=400)
    assert words in done.err
    assert done.code == 2


@pytest.mark.parametrize(("line", "words"), FAILED.items(), ids=list(FAILED))
def test_unusable_result_fails_the_run_with_its_reason(line, words):
    code, error = answer_to(line)
    assert words in error
    assert code == 1


@pytest.mark.parametrize(("line", "words"), WARNED.items(), ids=list(WARNED))
def test_doubtful_experiment_finishes_with_a_warning(line, words):
    assert words in ran("--model", *shlex.split(line)).said


def test_model_may_read_its_template_when_it_is_imported():
    assert results("at_import.py:f", "templates=[size.txt]", "parameters.size=7")[0] == [14]


def test_result_file_needs_no_header():
    done = ran(
        "--model", "m.py:without_header", "collect.file=numbers.csv", "outcomes.all=sum(result)"
    )
    assert ({*done.values("last(result)")}, {*done.values("all")}) == ({5}, {3 + 5})


def test_script_of_an_agentpy_run_prints_its_result():
    (key, _) = ran("--model", "growth.py:Growth", "parameters.gain=2", "simulation.steps=3").keys
    Path("again.py").write_text(call("replay", key, "--script").out)
    done = subprocess.run([sys.executable, "again.py"], capture_output=True, text=True, check=True)
    assert json.loads(done.stdout.splitlines()[-1])["size"] == 6

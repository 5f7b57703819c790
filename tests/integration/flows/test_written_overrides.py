"""Names and values on the command line arrive as written, or the error has a command that works."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from quorumlab import UserError, load, run
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from tests.support.commands.inline import call
from tests.support.commands.projects import write

NAMES = [
    *("Birth rate", "km/h", "a@b", "10 %", "2nd", "P(x>1)", "x[0]", "a,b", "it's", "β 1", "a\\b"),
    *("P(x=1)", '"hi"', "last ", "a:b", "{n}", "#", "007"),
]
MODEL = f"""
    def rates(p={dict.fromkeys([*NAMES, "birth.rate"], 0)!r}, seed=0):
        return {{"total": sum(p.values()), "names": len(p)}}

    def echo(x="", seed=0):
        return {{"length": len(x)}}
"""
QUICK = (
    *("executor=inline", "orchestrator=none", "tracking=off", "validation=off", "check_seed=false"),
    *("output.plots=false", "output.tables=false", "experiment.replicates=1"),
)


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


def parameters_of_points(model, overrides, *, is_sweep=True):
    config, points = compose_experiment([*choose_model(model), *overrides], multirun=is_sweep)
    return [config.with_settings(point.settings).parameters for point in points] or [
        config.parameters
    ]


def words_for_a_shell(command):
    """Return the arguments that bash makes of a command."""
    script = f"quorumlab() {{ printf '%s\\0' \"$@\"; }}; {command}"
    return subprocess.check_output(["bash", "-c", script], text=True).split("\0")[:-1]


@pytest.mark.parametrize("key", ["Birth rate", '"Birth rate"', "'Birth rate'"])
def test_a_name_with_a_space_is_swept(key):
    words = "-m", "--model", "m.py:rates", f"parameters.p.{key}=1,2,3", "experiment.name=e"
    said = call("run", *words, *QUICK, "parameters.p.km/h=10", "output.tables=true")
    assert "total rises with Birth rate (from 11 at Birth rate 1 to 13 at 3)" in said.out
    assert load("e").means["p.Birth rate"].tolist() == [1, 2, 3]


def test_the_command_line_takes_every_name_that_python_takes():
    given = {f"p.{name}": 2**n for n, name in enumerate(NAMES)} | {"p.Birth rate": [0, 1]}
    done = run(*QUICK, model="m.py:rates", parameters=given, quiet=True)
    assert done.runs["total"].tolist() == [2 ** len(NAMES) - 2, 2 ** len(NAMES) - 1]
    assert set(done.runs["names"]) == {len(NAMES) + 1}
    said = call(*words_for_a_shell(done.config.output.command), "orchestrator=none", *QUICK[:3])
    assert "(2 reused)" in said.out


@pytest.mark.parametrize(
    "study",
    [
        """hydra: {sweeper: {params: {parameters.p."birth.rate": '1,2'}}}""",
        """points: {a: ['parameters.p."birth.rate"=1'], b: ['parameters.p."birth.rate"=2']}""",
    ],
)
def test_a_study_takes_names_in_quotes(study):
    write({"conf/study/s.yaml": f"# @package _global_\n{study}"})
    points = parameters_of_points("m.py:rates", ["+study=s"])
    assert [point["p"]["birth.rate"] for point in points] == [1, 2]


def test_a_design_takes_such_names():
    points = parameters_of_points(
        "m.py:rates", ["design=grid", "+design.factors.parameters.p.Birth rate=[1,2]"]
    )
    assert [point["p"]["Birth rate"] for point in points] == [1, 2]


@pytest.mark.parametrize(
    ("flags", "value", "meant"),
    [
        ([], "a=b", ["a=b"]),
        ([], "Zürich, Genève", ["Zürich, Genève"]),
        (["-m"], "Zürich, Bern", ["Zürich", "Bern"]),
        (["-m"], "Mon (early),3,log(x, 2)", ["Mon (early)", 3, "log(x, 2)"]),
        (["-m"], "it's,'a,b',$HOME `id`!", ["it's", "a,b", "$HOME `id`!"]),
        ([], 'say "hi" \\', ['say "hi" \\']),
        (["-m"], "1,2,", [1, 2]),
        ([], "[a] or [b]", ["[a] or [b]"]),
        (["-m"], "(10, 20),(1,)", [[10, 20], [1]]),
        ([], "[x>1, 2]", [["x>1", 2]]),
        ([], "{'a b': (1, 2), c: d=e}", [{"a b": [1, 2], "c": "d=e"}]),
    ],
)
def test_the_advised_command_gives_the_value_that_was_meant(flags, value, meant):
    said = call("run", *flags, "--model", "m.py:echo", f"parameters.x={value}")
    assert said.code == 2
    *start, override = words_for_a_shell(said.err.splitlines()[-1])
    assert start == ["run", *flags, "--model", "m.py:echo"]
    points = parameters_of_points("m.py:echo", [override], is_sweep=bool(flags))
    assert [point["x"] for point in points] == meant


def test_the_advised_command_runs_in_a_shell():
    words = "-m", "--model", "m.py:echo", "parameters.x=it's (a),b", "experiment.name=a=b"
    advised = call("run", *words, *QUICK).err.splitlines()[-1]
    assert 'experiment.name="a=b"' in shlex.split(advised)  # each one is corrected
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    command = f"{advised} experiment.name=e"
    subprocess.run(["bash", "-c", command], env=os.environ | {"PATH": path}, check=True)
    assert load("e").runs["length"].tolist() == [len("it's (a)"), len("b")]


@pytest.mark.parametrize(
    ("override", "advice"),
    [
        ("parameters.x=a (b)", 'Write instead: parameters.x="a (b)"'),
        ("parameters.x=[1,", "a bracket is not closed"),
        ("parameters.x=range(a,b)", "incompatible with"),
        ("parameters.Birth rate", "expected KEY=VALUE"),
        ("simulation.ste ps=3", "did you mean 'simulation.steps'"),
    ],
)
def test_other_mistakes_get_their_own_advice(override, advice):
    with pytest.raises(UserError) as refused:
        run(override, model="m.py:echo")
    assert advice in str(refused.value)


def test_a_python_that_is_too_old_gets_one_sentence():
    as_old = (
        "import runpy, sys; sys.version_info = (3, 8, 18); del sys.argv[:2]; "
        "runpy.run_path(sys.argv[0], run_name='__main__')"
    )
    write({"old": f'#!/bin/sh\nexec {sys.executable} -c "{as_old}" "$@"\n'})
    Path("old").chmod(0o700)
    said = call("run", "--model", "m.py:echo", "--python", "./old", *QUICK)
    assert said.code == 2
    assert said.err.endswith(
        "is Python 3.8, but a model needs 3.9 or later: pass a newer one to --python\n"
    )
    assert said.err.count("\n") == 1

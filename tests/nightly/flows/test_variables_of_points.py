"""Variables that differ by point or by call, threads, and the settings that are refused."""

import pytest

import quorumlab
from tests.support.commands.projects import SETTINGS, attempt, ran, write

MODEL = """
import os

RATE = float(os.environ["RATE"])

def f(seed, n=1, rate=RATE, token=os.environ.get("TOKEN", "")):
    print("logging in with", token)
    if n < 0:
        raise ValueError(f"{token} was refused")
    return {"y": n * rate, "letters": len(token), "threads": int(os.environ["MKL_NUM_THREADS"])}
"""
ONCE = ("--model", "m.py:f", "experiment.replicates=1", "check_seed=false")
RATE, COPY = "hydra.job.env_set.RATE", "hydra.job.env_copy=[TOKEN]"
COPIED = "walrus-in-a-teapot"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TOKEN", COPIED)
    write({"m.py": MODEL})


@pytest.mark.parametrize(
    "way",
    [
        (f"+points.a=['{RATE}=2']", f"+points.b=['+{RATE}=5']"),
        (f"{RATE}=2", "design=table", "design.path=rates.csv"),
    ],
    ids=["study", "table"],
)
def test_each_point_imports_the_model_with_its_own_value(way):
    write({"rates.csv": f"{RATE}\n2\n5\n"})
    assert ran(*ONCE, *way).values("y") == [2, 5]


def test_variable_that_a_notebook_changes_reaches_the_model(monkeypatch):
    for rate in (2, 5):
        monkeypatch.setenv("RATE", str(rate))
        assert list(quorumlab.run(*SETTINGS, model="m.py:f", quiet=True).runs["y"]) == [rate]


def test_user_who_asks_for_threads_is_told_the_setting(monkeypatch):
    monkeypatch.setenv("RATE", "1")
    monkeypatch.setenv("OMP_NUM_THREADS", "8")
    assert "NUM_THREADS" not in ran(*ONCE).said
    said = ran(*ONCE, "resources.cpus=2").said
    (advice,) = (word for word in said.split() if "NUM_THREADS" in word)
    done = ran(*ONCE, "resources.cpus=2", advice)
    assert done.values("threads") == [2]
    assert "NUM_THREADS" not in done.said


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ([COPY, "parameters.n=${hydra:job.env_set.TOKEN}"], "not found"),
        (["hydra.job.env_copy=[ODD]"], "cannot copy ODD"),
        (["hydra.job.env_copy=[OMP_NUM_THREADS]"], "env_set.OMP_NUM_THREADS=VALUE"),
        ([f"{RATE}=${{oc.env:TOKEN}}"], "env_copy instead"),
        ([f"{RATE}=${{hydra:job.num}}"], "no job number"),
        (["-m", "resources.cpus=1,2"], "apart from resources"),
        (["uncertainty.factors={resources.cpus:[1,2]}"], "cannot be searched for or drawn"),
    ],
)
def test_what_cannot_work_is_refused(monkeypatch, overrides, message):
    for name, value in {"RATE": "1", "OMP_NUM_THREADS": "1", "ODD": "${" + COPIED}.items():
        monkeypatch.setenv(name, value)
    done = attempt(*ONCE, *overrides)
    assert done.code == 2
    assert message in done.err
    assert COPIED not in done.err

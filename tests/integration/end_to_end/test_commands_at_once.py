"""Commands whose experiments overlap share the work, and finish what a dead one has left."""

from collections import Counter

import pytest

import quorumlab
from tests.support.commands.program import Program, kill_everything
from tests.support.commands.projects import SETTINGS

MODEL = """
import os, time

def square(x, seed):
    starts = os.environ["STARTS"]
    try:
        os.mkdir(f"{starts}-begun")
        seconds = 600  # the very first start is stuck
    except FileExistsError:
        seconds = 0.1
    os.mkdir(f"{starts}/{x}-{seed}-{os.getpid()}")
    time.sleep(seconds)
    return x * x
"""
POINTS = {"a": [0], "b": [0, 1, 2], "c": [3, 2, 0], "d": [1, 0, 3]}


@pytest.fixture(params=["sqlite", "postgresql"])
def program(request, tmp_path):
    for name in "project", "starts":
        (tmp_path / name).mkdir()
    (tmp_path / "project/m.py").write_text(MODEL)
    made = Program(tmp_path / "project", {"STARTS": str(tmp_path / "starts")})
    if request.param == "postgresql":
        made.environment["QUORUMLAB_LEDGER_URL"] = request.getfixturevalue("postgres").create()
    yield made
    made.stop_all()


def start(program, name, replicates):
    kind = "postgresql" if "QUORUMLAB_LEDGER_URL" in program.environment else "sqlite"
    sweep = f"parameters.x={','.join(map(str, POINTS[name]))}"
    own = f"experiment.name={name}", f"experiment.replicates={replicates}", f"ledger={kind}"
    return program.start("run", "-m", "--model", "m.py:square", sweep, *SETTINGS, *own)


@pytest.mark.nightly_except("sqlite")
def test_each_run_is_simulated_once_unless_its_command_is_killed(program, tmp_path, monkeypatch):
    def starts():
        return Counter(path.name.rpartition("-")[0] for path in (tmp_path / "starts").iterdir())

    stuck = start(program, "a", 1)
    program.wait_for(stuck, starts)
    (shared,) = starts()
    others = [start(program, name, 3) for name in "bcd"]
    for process in others:
        assert any("being simulated for a" in line for line in process.stdout)
    twin = start(program, "b", 3)
    assert any("waiting for the other command" in line for line in twin.stdout)
    program.wait_for(stuck, lambda: len(starts()) == 4 * 3)
    assert set(starts().values()) == {1}

    kill_everything(stuck)

    for process in *others, twin:
        output = process.communicate()
        assert process.returncode == 0, output
    assert {run: n for run, n in starts().items() if n != 1} == {shared: 2}
    monkeypatch.setenv("QUORUMLAB_LEDGER_URL", program.environment.get("QUORUMLAB_LEDGER_URL", ""))
    for name in "bcd":
        results = quorumlab.load(name, workspace=program.workspace).runs["result"]
        assert list(results) == [x * x for x in POINTS[name] for _ in range(3)]

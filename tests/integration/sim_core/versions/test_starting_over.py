"""A run of a user's model whose checkpoints are of no use."""

import shutil

from quorumlab import load
from quorumlab.sim_core.runs import checkpoints
from tests.support.commands.inline import OutcomeListener, call
from tests.support.commands.projects import run, write

COUNTER = """
import os, random
class M:
    def __init__(self):
        self.day, self.random = 0, random.{generator}
    def step(self):
        self.day += 1
        self.x = self.random.random()
        if self.day == 13 and os.system("test -e $STOP") == 0:
            raise RuntimeError("stopped")
    def metrics(self):
        return {{"day": self.day, "x": self.x}}
"""
NAMED = ("checkpoint.every=5", "experiment.name=a", "validation.mode=strict")


def test_unseeded_run_without_its_checkpoints_finishes(tmp_path, monkeypatch):
    stop = tmp_path / "stop"
    stop.touch()
    monkeypatch.setenv("STOP", str(stop))
    write({"m.py": COUNTER.format(generator="Random(os.urandom(8))")})
    assert run("m.py:M", *NAMED, "simulation.steps=20").state == "failed"
    stop.unlink()
    shutil.rmtree("workspace/checkpoints")
    resumed = call("resume", "a")
    assert resumed.code == 0, resumed
    assert call("verify", "a").code == 0
    assert list(load("a", workspace="workspace").steps["day"]) == list(range(1, 21))


def test_other_format_is_named_and_shorter_result_stays(monkeypatch):
    write({"m.py": COUNTER.format(generator="Random(1)")})
    with monkeypatch.context() as earlier:
        earlier.setattr(checkpoints, "SCHEMA", 3)
        (short,) = run("m.py:M", *NAMED, "simulation.steps=7").results.all_runs.each()
    listener = OutcomeListener()
    run("m.py:M", "simulation.steps=10", listener=listener)
    assert f"expected schema {checkpoints.SCHEMA}, found 3" in listener.warnings[0]
    assert list(load("a", workspace="workspace").runs["x"]) == [short.metrics["x"]]

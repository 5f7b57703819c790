"""Runs that write one file outside their copies at the same time must not give results."""

import json
from pathlib import Path

import pytest

from tests.support.commands.projects import attempt, ran, write

MODEL = """
    import os, time
    from pathlib import Path

    def meet(n):
        meeting = os.environ["MEETING"]
        os.mkdir(f"{meeting}/{os.getpid()}-{time.time_ns()}")
        while len(os.listdir(meeting)) < n:
            time.sleep(0.01)

    def f(rate=1, seed=0):
        meet(2)
        Path("../scratch/input.txt").write_text(str(100 * rate))
        meet(4)
        return {"flow": float(Path("../scratch/input.txt").read_text() or 0)}
"""
SWEEP = ("-m", "--model", "m.py:f", "parameters.rate=1,2", "experiment.replicates=1")
PARALLEL = ("executor=processes", "executor.num_cpus=2", "limits.max_seconds=60")


@pytest.fixture(autouse=True)
def _scratch(tmp_path, monkeypatch):
    write({"m.py": MODEL, "../scratch/input.txt": "0"})
    (tmp_path / "meeting").mkdir()
    monkeypatch.setenv("MEETING", str(tmp_path / "meeting"))


def test_both_writers_fail_and_the_advice_gives_the_right_results():
    done = attempt(*SWEEP, *PARALLEL, "experiment.name=a", "ignore=[scratch/]")
    assert done.code == 1
    assert "runs wrote ../scratch/input.txt at the same time" in done.out + done.err
    assert "executor=inline" in done.out + done.err
    runs = json.loads(Path("workspace/experiments/a/summary.json").read_text())["runs"]
    assert [run["state"] for run in runs] == ["failed", "failed"]
    again = ran(*SWEEP, "executor=inline", "ignore=[scratch/]", name="a")
    assert again.values("flow") == [100, 200]


def test_ignored_file_may_be_written_at_the_same_time():
    assert not ran(*SWEEP, *PARALLEL, "check_seed=false", "ignore=[../scratch/input.txt]").warnings


def test_cache_that_the_runs_fill_is_no_changed_input():
    code = """
        import os
        def f(rate=1, seed=0):
            if not os.path.exists("../cache.txt"):
                open("../cache.txt", "w").write("5")
            return rate * int(open("../cache.txt").read())
    """
    write({"m.py": code})
    done = ran(*SWEEP, "check_seed=false")
    assert (done.values("result"), done.warnings) == ([5, 10], [])

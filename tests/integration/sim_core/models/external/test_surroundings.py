"""What a model leaves running, and the threads that it gets."""

import subprocess

import pytest

from tests.support.commands.projects import ran, write

pytestmark = pytest.mark.cold_models

DAEMON = """
import subprocess

def f(seed=0):
    child = subprocess.Popen(["sh", "-c", "sleep 200; touch {ended}"], start_new_session=True)
    return {{"y": seed % 7}}
"""


def test_check_does_not_wait_for_a_child_of_the_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": DAEMON.format(ended=tmp_path / "ended")})
    assert ran("--model", "m.py:f").warnings == []
    assert not (tmp_path / "ended").exists()


def test_model_has_one_thread_under_every_executor(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OPENBLAS_NUM_THREADS", "2")
    model = 'echo "threads: $OPENBLAS_NUM_THREADS"'
    assert subprocess.getoutput(model) == "threads: 2"
    for seed, executor in enumerate(("inline", "processes")):
        done = ran("--model", model, f"executor={executor}", f"experiment.seed={seed}")
        assert done.values("threads") == [1, 1]

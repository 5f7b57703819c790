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


@pytest.mark.parametrize(
    ("setting", "threads"),
    [
        ("check_seed=false", 1),
        ("hydra.job.env_set.OMP_NUM_THREADS=2", 2),
        ("hydra.job.env_set.VECLIB_MAXIMUM_THREADS=3", 3),
        ("hydra.job.env_copy=[VECLIB_MAXIMUM_THREADS]", 8),
    ],
)
def test_apples_library_has_the_threads_of_the_others(tmp_path, monkeypatch, setting, threads):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VECLIB_MAXIMUM_THREADS", "8")
    done = ran("--model", 'echo "threads: $VECLIB_MAXIMUM_THREADS"', "seed_type=own", setting)
    assert done.values("threads") == [threads] * 2


def test_model_has_one_thread_under_every_executor(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OPENBLAS_NUM_THREADS", "2")
    model = 'echo "threads: $OPENBLAS_NUM_THREADS"'
    assert subprocess.getoutput(model) == "threads: 2"
    for seed, executor in enumerate(("inline", "processes")):
        done = ran(
            "--model", model, "seed_type=own", f"executor={executor}", f"experiment.seed={seed}"
        )
        assert done.values("threads") == [1, 1]

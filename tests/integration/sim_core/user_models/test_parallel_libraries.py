"""Libraries with threads of their own: how many a run gets, and forks that they reject."""

from pathlib import Path

import pytest

from tests.support.commands.projects import command, results, run, write

THREADS = """
    import os

    def f():
        return int(os.environ.get("NUMBA_NUM_THREADS", 0))

    def never_called():
        import numba
"""
REJECTS_FORKS = """
    import os, signal

    IMPORTER = os.getpid()

    def end_a_fork():  # as Numba's OpenMP layer does
        if os.getpid() != IMPORTER:
            os.kill(os.getpid(), signal.SIGTERM)

    def f():
        end_a_fork()
        return 1

    class Model:
        result, running = 0, 3

        def step(self):
            end_a_fork()
            self.result, self.running = self.result + 1, self.running - 1

        def metrics(self):
            return {"result": self.result}

    def crashing(x=0):
        if x == 1:
            os.kill(os.getpid(), signal.SIGTERM)
        return int(os.getpid() != IMPORTER)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(
        {
            "threads.py": THREADS,
            "rejects.py": REJECTS_FORKS,
            "unused.py": "import numba\nnumba.set_num_threads(2)",
        }
    )


@pytest.mark.parametrize(
    ("words", "n_threads"),
    [
        ([], 1),
        (["hydra.job.env_set.OMP_NUM_THREADS=2"], 2),
        (["hydra.job.env_set.NUMBA_NUM_THREADS=3"], 3),
        (["hydra.job.env_copy=[NUMBA_NUM_THREADS]"], 8),
    ],
)
def test_numba_gets_one_thread_unless_the_user_allows_more(words, n_threads, monkeypatch):
    monkeypatch.setenv("NUMBA_NUM_THREADS", "8")
    assert results("threads.py:f", *words)[0] == [n_threads]


def test_model_that_sets_its_number_of_threads_is_not_limited(monkeypatch):
    monkeypatch.delenv("NUMBA_NUM_THREADS", raising=False)
    Path("threads.py").write_text(Path("threads.py").read_text() + "    numba.set_num_threads(2)")
    assert results("threads.py:f")[0] == [0]


def test_run_and_trial_whose_fork_crashes_get_an_interpreter():
    assert run("rejects.py:f", "isolation=fork").state == "failed"
    assert results("rejects.py:f")[0] == [1]
    # Only the trial shows before the runs that `running` becomes 0.
    asked = command("rejects.py:Model", "simulation.steps=5")
    assert (asked.code, "`running` has become 0" in asked.err) == (2, True)
    assert results("rejects.py:Model", "simulation.steps=5", "stop_when=never")[0] == [5]


def test_later_runs_keep_their_forks_if_the_interpreter_crashes_too():
    outcome = run("rejects.py:crashing", "design=grid", "design.factors={parameters.x: [0, 1, 2]}")
    first, failed, last = outcome.results.all_runs.each()
    assert "SIGTERM" in failed.error
    assert (first.metrics["result"], last.metrics["result"]) == (1, 1)

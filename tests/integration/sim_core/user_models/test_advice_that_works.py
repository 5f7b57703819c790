"""Messages about a model that cannot be used as it is. Each test follows their advice."""

import re

import psutil
import pytest

from quorumlab.sim_core.text.early_warnings import note_early
from quorumlab.sim_core.user_models.process.control import slow_import
from tests.support.commands.projects import attempt, ran, write

ONE_RUN = ("experiment.replicates=1", "check_seed=false")


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_results_in_a_dictionary_of_a_script():
    write({"s.py": "results = {}\nresults['wait'] = sum([1, 2])\n"})
    refused = attempt("--model", "s.py", *ONE_RUN)
    setting = re.search(r"collect\.attributes=\[\w+\]", refused.out + refused.err)[0]
    assert ran("--model", "s.py", setting, *ONE_RUN).values("results.wait") == [3]


def test_a_function_is_swept_by_its_name():
    model = """
        def double(n): return 2 * n
        def square(n): return n * n
        def simulate(rule=double): return rule(5)
    """
    write({"m.py": model})
    failed = attempt("--model", "m.py:simulate", "parameters.rule=square", *ONE_RUN)
    advice = re.search(r"set (classes\.\S+) (parameters\.\S+)", failed.out + failed.err)
    done = ran("-m", "--model", "m.py:simulate", advice[1], f"{advice[2]},m:double", *ONE_RUN)
    assert done.values("result") == [25, 10]
    assert not any("default is a function" in warning for warning in done.warnings)


@pytest.fixture
def _slow_paper(tmp_path_factory, monkeypatch):
    """Write a model whose import lasts until the note is printed, so no test depends on the machine's speed."""
    signal = tmp_path_factory.mktemp("note") / "printed"
    monkeypatch.setenv("NOTE_SIGNAL", str(signal))
    monkeypatch.setattr(slow_import, "QUIET_SECONDS", 0.1)
    monkeypatch.setattr(slow_import, "note_early", lambda text: (note_early(text), signal.touch()))
    paper = """
        import json, os, time
        def trial(): return 1
        end = time.monotonic() + 30
        while time.monotonic() < end and not os.path.exists(os.environ["NOTE_SIGNAL"]):
            time.sleep(0.05)
    """
    write({"paper.py": paper})


@pytest.mark.usefixtures("_slow_paper")
def test_a_study_at_the_top_level_is_reported_once(monkeypatch):
    monkeypatch.setattr(psutil.Process, "send_signal", lambda *_: pytest.fail("sent a signal"))
    said = ran("--model", "paper.py:trial", *ONE_RUN).said
    assert said.count("the model's file is still being imported") == 1
    assert 'if __name__ == "__main__":' in said


@pytest.mark.usefixtures("_slow_paper")
def test_a_study_at_the_top_level_is_reported_if_workers_share_its_libraries():
    workers = "executor=processes", "executor.num_cpus=2", "experiment.replicates=2"
    assert "still being imported" in ran("--model", "paper.py:trial", *workers).said


def test_an_argument_is_made_of_a_number():
    write({"m.py": "def double(n): return [2 * n]\ndef g(a): return a[0]"})
    done = ran("--model", "m.py:g", "classes.a=double", "parameters.a=0.2", *ONE_RUN)
    assert done.values("result") == [0.4]

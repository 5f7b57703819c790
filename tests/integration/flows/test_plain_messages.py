"""Each cause of failure is said once, and advice fits its cause."""

import pytest

from tests.support.commands.projects import attempt, ran, shared_project

FILES = {
    "sim.py": """
        import sys
        raise (KeyError if sys.argv[1] != "d" else OSError)(int(sys.argv[2]))
    """,
    "m.py": """
        def named(town="a"):
            raise ValueError(f"no town {town}")

        def length(word="a"):
            return {"length": len(word), "per-capita": [1, 3]}

    """,
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_runs_that_fail_for_one_reason_are_shown_once():
    sweep = "parameters.rule=a,b,c,d", "experiment.replicates=5"
    done = attempt("-m", "--model", "python sim.py {rule} {seed}", *sweep)
    said = done.out + done.err
    assert said.count(" failed: exit code 1") == 2
    assert "\n    Traceback (most recent call last):\n" in said
    assert ("\n    KeyError: " in said, "\n    OSError: " in said) == (True, True)
    assert "seed_type" not in said


def test_only_the_first_causes_are_shown():
    towns = "parameters.town=a,b,c,d,e,f,g,h"
    done = attempt("-m", "--model", "m.py:named", towns, "experiment.replicates=1")
    assert done.out.count("failed: ValueError: no town") == 5
    assert done.out.count("further runs have other errors") == 1


def test_backticks_work_inside_a_function():
    outcome = "outcomes.usual='mean(`per-capita`) + `per-capita`[0]'"
    assert ran("--model", "m.py:length", outcome, "experiment.replicates=1").values("usual") == [3]


def test_name_before_a_walrus_has_no_colon():
    assert ran("--model", "echo rate:=0.5", "experiment.replicates=1").values("rate") == [0.5]


def test_python_without_a_model_names_the_missing_option():
    assert "so name that with --model" in attempt("--python", "python3").err

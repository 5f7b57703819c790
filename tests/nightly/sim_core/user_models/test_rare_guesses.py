"""Rarer ways in which a model misleads a guess, and the keys that correct it."""

import re
from pathlib import Path

import pytest

from tests.support.commands.projects import attempt, ran, shared_project, write
from tests.support.own_models.misleading_models import FILES, UNCHECKED, draws
from tests.support.own_models.without_ledger import SEEDS


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_reset_that_begins_after_the_trial_fails_with_advice_that_works():
    model = "--model", "agents.py:OpensLate", "simulation.steps=40"
    failed = attempt(*model)
    assert (failed.code, "collect.again=false" in failed.err) == (1, True)
    found = ran(*model, "collect.again=false")
    assert (found.values("sold"), found.warnings) == ([50, 50], [])


@pytest.mark.parametrize(
    ("model", "again", "metric", "start", "n_draws"),
    [
        ("Early", "null", "stock", 0, 5),
        ("Early", "false", "stock", 0, 4),
        ("Shelves", "true", "shelf1", 5, 5),
    ],
)
def test_collect_again_decides_when_the_reporters_are_read(model, again, metric, start, n_draws):
    found = ran(
        "--model", f"agents.py:{model}", "simulation.steps=5", f"collect.again={again}", UNCHECKED
    )
    assert found.values(metric) == pytest.approx([start + sum(draws(s, n_draws)) for s in SEEDS])
    assert ("read again" in found.binding["metrics"]) == (n_draws == 5)
    assert ("guessed" in found.binding["metrics"]) == (again == "null")
    assert found.warnings == []
    assert ("not those that datacollector has collected" in found.said) == (model == "Shelves")


def test_own_run_with_a_final_sum_is_refused_also_without_the_check():
    done = attempt("--model", "m.py:Divides", "simulation.steps=100", UNCHECKED)
    assert (done.code, "Divides.run" in done.err) == (2, True)


def test_own_run_with_the_same_numbers_gets_no_warning():
    assert ran("--model", "m.py:Agrees", "simulation.steps=100").warnings == []


@pytest.mark.parametrize(
    ("arguments", "meant"),
    [
        (("constants.py", "parameters.BED=1"), "BEDS"),
        (("python reader.py", "parameter_file=config.json", "parameters.bed=1"), "beds"),
        (("python reader.py", "parameters.beds=1"), "parameter_file"),
    ],
)
def test_parameter_that_would_reach_nothing_is_refused_with_the_way_out(arguments, meant):
    done = attempt("--model", *arguments)
    assert done.code == 2, done
    assert meant in done.err


def test_parameter_file_that_is_read_by_its_absolute_path_has_an_effect_or_a_warning():
    reader = f"import json, sys\nc = json.load(open({str(Path('config.json').absolute())!r}))\n"
    Path("absolute.py").write_text(f"{reader}print('beds:', c['beds'])\nprint('got:', sys.argv[1])")
    done = attempt(
        "--model", "python absolute.py {seed}", "parameter_file=config.json", "parameters.beds=7"
    )
    said = done.out + done.err
    assert re.search(r"beds +7|(warning|error|failed): .*config\.json", said), said


def test_file_in_the_folder_of_a_hydra_run_is_read_also_the_second_time():
    app = """
        import pathlib, hydra

        @hydra.main(config_path=".", config_name="app", version_base=None)
        def main(cfg):
            pathlib.Path("summary.csv").write_text(f"got\\n{cfg.seed}\\n")
    """
    settings = "seed: 0\nhydra: {run: {dir: 'results/${seed}'}, job: {chdir: true}}"
    write({"app.py": app, "app.yaml": settings})
    for fresh in ("false", "true"):
        found = ran(
            "--model", "app.py:main", 'collect.file="results/**/summary.csv"', f"fresh={fresh}"
        )
        assert (found.values("got"), found.warnings) == (list(SEEDS), [])

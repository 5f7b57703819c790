"""Models that mislead a guess give what they give by hand, or one warning that says what to set."""

import random
import re
from pathlib import Path

import pytest

from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.own_models.misleading_models import FILES, UNCHECKED, draws
from tests.support.own_models.without_ledger import SEEDS


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_collector_is_not_read_again_after_a_reset():
    found = ran("--model", "agents.py:Market", "simulation.steps=5")
    assert found.values("sold") == [10 * random.Random(seed).randint(3, 9) for seed in SEEDS]
    assert found.warnings == []


def test_thirty_metrics_with_one_cause_get_one_note():
    found = ran("--model", "agents.py:Shelves", "simulation.steps=5", UNCHECKED)
    assert found.values("shelf2") == pytest.approx([2 * (5 + sum(draws(s, 4))) for s in SEEDS])
    assert (found.warnings, found.said.count("collect.again=true")) == ([], 1)


def test_mesa_keeps_no_finished_models_in_a_shared_process():
    settings = "isolation=none", "simulation.steps=1", "experiment.replicates=12", UNCHECKED
    assert max(ran("--model", "agents.py:Counted", *settings).values("kept")) <= 2


def test_running_that_counts_machines_ends_no_run():
    plant = "--model", "m.py:Plant", "simulation.steps=100"
    asked = attempt(*plant)
    assert (asked.code, "stop_when=never" in asked.err) == (2, True)
    found = ran(*plant, "stop_when=never")
    assert found.values("made") == [sum(x < 0.7 for x in draws(seed, 200)) for seed in SEEDS]
    assert found.warnings == []


@pytest.mark.parametrize(
    ("stop_when", "steps", "shown"),
    [
        ("null", 5, ", or until `running` is False (guessed)"),
        ("not running", 5, ", or until `running` is False"),
        ("full", 3, ", or until `full` is True"),
        ("never", 8, ""),
    ],
)
def test_stop_when_decides_what_ends_a_run(stop_when, steps, shown):
    found = ran("--model", "m.py:Tank", "simulation.steps=8", f"stop_when={stop_when}")
    assert found.values("level") == pytest.approx([steps + draws(seed, 1)[0] for seed in SEEDS])
    assert found.binding["model"] == f"m.py:Tank, 8 x step(){shown}"
    assert found.warnings == []


def test_seed_that_is_a_share_keeps_its_value_and_can_be_swept():
    found = ran("-m", "--model", "m.py:spread", "parameters.people=1000")
    assert found.values("ill") == [sum(x < 0.01 for x in draws(seed, 1000)) for seed in SEEDS]
    assert found.warnings == []
    found = ran("-m", "--model", "m.py:spread", "parameters.seed=0.1,0.5", UNCHECKED)
    assert found.values("ill") == [
        sum(x < share for x in draws(seed, 1000)) for share in (0.1, 0.5) for seed in SEEDS
    ]


def test_seed_parameter_and_further_seeds_choose_what_gets_a_seed():
    found = ran("--model", "m.py:streams", "seed_parameter=world", "fixed_seeds=keep")
    assert [found.values(name) for name in ("seed", "world")] == [[0, 0], list(SEEDS)]
    assert found.binding["seed"] == "parameter `world`"
    found = ran("--model", "m.py:streams", "further_seeds=[weather]")
    assert [found.values(name) for name in ("seed", "world")] == [list(SEEDS), [7, 7]]
    assert len({8, *SEEDS, *found.values("weather")}) == 5
    assert re.fullmatch(r"parameter `seed` \(guessed\).*`weather`", found.binding["seed"])
    assert found.warnings == []


def test_whole_number_in_scientific_notation_reaches_an_int_parameter():
    found = ran("--model", "m.py:whole", "parameters.n=1e4")
    assert (found.values("n"), found.values("calls"), found.warnings) == ([10000] * 2, [1, 1], [])


@pytest.mark.parametrize(
    "arguments",
    [
        ("constants.py", "parameters.BEDS=1,2"),
        ("python reader.py", "parameter_file=config.json", "parameters.beds=1,2"),
    ],
    ids=["constants", "parameter_file"],
)
def test_model_without_arguments_gets_its_values_and_its_seed(arguments):
    found = ran("-m", "--model", *arguments)
    assert found.values("wait") == [
        random.Random(seed).uniform(9, 11) / beds for beds in (1, 2) for seed in SEEDS
    ]
    assert found.warnings == []
    assert {name: Path(name).read_text() for name in FILES} == FILES


def test_seed_that_is_too_large_for_the_model_names_the_seed_type():
    arguments = "--model", "sh like_r.sh {seed}", "experiment.replicates=5"
    done = attempt(*arguments)
    assert done.code != 0
    assert "seed_type=int31" in done.out + done.err
    seeds = ran(*arguments, "seed_type=int31").values("got")
    assert (seeds[:2], len(set(seeds))) == (list(SEEDS), 5)


def test_pattern_and_index_name_results_that_the_script_finds_too():
    Path("odd.py").write_text("SEED = 1\nrows = [[0, 5], [SEED, 6]]\nprint(SEED % 7, 'are ill')")
    keys = "collect.attributes=[rows.1.0]", "collect.patterns.ill='([0-9]+) are ill'"
    found = ran("--model", "odd.py", *keys)
    assert (found.values("rows.1.0"), found.values("ill")) == (list(SEEDS), [s % 7 for s in SEEDS])
    assert found.warnings == []


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("code", "arguments", "expected"),
    [
        ("rate = c['rate'] / 60\nprint('y:', rate)", "s.py parameters.rate=90", 1.5),
        ("ward = c['ward']\nprint('y:', ward['beds'])", "s.py parameters.ward.beds=5", 5),
        ("seed = 7\nprint('y:', int(seed == c['seed']))", "s.py", 0),
        ("def f(seed=0): return {'y': seed == c['seed']}", "s.py:f", 0),
        ("def f(y=c['rate']): return {'y': y}", "s.py:f parameters.rate=9", 9),
        ("def f(y=c['rate']): return {'y': y}", "s.py:f parameters.rate=9 parameters.y=30", 30),
        ("import atexit\natexit.register(print, 'y:', c['rate'])", "s.py", 30),
        ("import threading\nthreading.Timer(0.1, print, ['y: 4']).start()", "s.py", 4),
    ],
)
def test_script_and_its_parameter_file_give_what_they_give_by_hand(code, arguments, expected):
    Path("c.json").write_text('{"rate": 30, "ward": {"beds": 2}, "seed": 1}')
    Path("s.py").write_text(f"import json\nc = json.load(open('c.json'))\n{code}")
    found = ran("--model", *arguments.split(), "parameter_file=c.json", "experiment.replicates=1")
    assert (found.values("y"), found.warnings) == ([expected], [])

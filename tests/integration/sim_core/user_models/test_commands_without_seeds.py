"""A command that has replicates and gets no seed is refused. Each way on that the refusal names works."""

import random
from pathlib import Path

import pytest

from tests.support.commands.projects import attempt, ran, write
from tests.support.model_oracle.fixed_seeds import varied
from tests.support.own_models.without_ledger import SEEDS

CLOCK = ("--model", "sh clock.sh {shop}", "parameters.shop=1")
NO_SEED = "gets no seed"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"clock.sh": 'echo "sales: ${2:-$(date +%s)}"', "shop.json": '{"tills": 1}'})


@pytest.mark.parametrize(
    "words",
    [
        CLOCK,
        (*CLOCK, "--dry-run"),
        (*CLOCK, "check_seed=false"),
        (*CLOCK, "uncertainty.factors={parameters.shop: [1, 2]}"),
        ("--model", "sh clock.sh"),
        ("--model", "sh clock.sh", "parameter_file=shop.json"),
        ("-m", *CLOCK[:2], "parameters.shop=1,2"),
    ],
    ids=["braces", "dry run", "unchecked", "draws", "no braces", "file", "sweep"],
)
def test_it_is_refused_before_any_run(words):
    done = attempt(*words)
    assert (done.code, NO_SEED in done.err) == (2, True), done.err
    assert not list(Path("workspace").glob("experiments/*"))


def test_seed_in_the_command_or_a_template_is_a_way_on():
    assert ran("--model", "sh clock.sh 1 {seed}").values("sales") == list(SEEDS)
    write({"filled.sh": "echo sales: {{seed}}"})
    done = ran("--model", "sh filled.sh", "templates=[filled.sh]")
    assert done.values("sales") == [seed % 2**31 for seed in SEEDS]


def test_program_that_seeds_itself_needs_one_setting():
    write({"own.sh": "echo sales: $(od -An -N4 -tu4 /dev/urandom)"})
    done = ran("--model", "sh own.sh", "seed_type=own")
    assert (len(set(done.values("sales"))), done.warnings) == (2, [])


@pytest.mark.parametrize("setting", ["comparison.deterministic=true", "experiment.replicates=1"])
def test_program_without_randomness_runs(setting):
    done = ran("--model", "echo sales: {shop}", "parameters.shop=4", setting)
    assert (set(done.values("sales")), done.warnings) == ({4}, [])


def test_reused_runs_are_refused_too():
    ran(*CLOCK, "comparison.deterministic=true", "check_seed=false")
    assert NO_SEED in attempt(*CLOCK, "check_seed=false").err


def test_varied_seeds_count_only_if_the_command_has_any():
    write({"m.py": "import random\nprint('x:', random.Random(42).random())"})
    done = ran("--model", "python m.py", "run_as=command", "fixed_seeds=vary")
    assert done.values("x") == [random.Random(varied(42, seed)).random() for seed in SEEDS]
    refused = attempt(*CLOCK, "fixed_seeds=vary")
    assert (refused.code, NO_SEED in refused.err) == (2, True)

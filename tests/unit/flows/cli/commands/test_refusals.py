"""Commands refuse arguments that do not go together, and say what to do."""

import shlex
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.inline import call, run_inline
from tests.support.commands.projects import write

TABLE = "rule,size,seed,cost\n" + "".join(
    f"{rule},1,{seed},{seed + len(rule)}\n" for rule in ("a", "bb") for seed in range(3)
)


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"t.csv": TABLE})


def refusal(line):
    done = call(*shlex.split(line), columns=2000)
    assert done.code != 0
    assert "Traceback" not in done.err
    return done.err


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("run --metrics=cost", "run has no option --metrics=cost. Write settings as KEY=VALUE"),
        ("run --watch --dry-run", "--watch runs the experiment, and --dry-run does not"),
        ("run --config-dir gone", "--config-dir gone: there is no such folder"),
        ("run --model ''", "--model is empty"),
        ("calibrate", "name the data and the settings to fit"),
        ("init new --python python3", "--python applies only to your own model"),
        ("init new --model network", "--model network is installed already"),
        ("init t.csv/new", "Choose another folder"),
        ("archive sweep other", "name the experiments, then the file"),
        ("reproduce a.zip new --install --no-run", "only one of --install, --python and --no-run"),
        ("replay abc --pdb --script", "--pdb runs the model, and --script does not"),
        ("compare t.csv sweep", "a table cannot be combined with experiments"),
        ("compare t.csv --against old", "For a table, use --baseline POINT"),
        ("compare t.csv --group size", "For a table, add the column to --point"),
        ("compare t.csv --bands", "--bands needs an experiment"),
        ("compare t.csv --tradeoff cost", "--tradeoff cost: expected two metrics"),
        ("compare t.csv --point rule --where size=1", "add it to --point"),
        ("plot t.csv --point rule --x rule --y cost --color colour", "add it to --point"),
        ("plot t.csv --output gone/a.png", "there is no folder gone. Create it first"),
        ("plot sweep --seed seed", "are for tables. Name a table file"),
        ("plot sweep other", "plot draws one experiment"),
        ("benchmark --threshold 20", "expected a share such as 20% or 0.2"),
        ("benchmark --threshold much", "expected a share such as 20% or 0.2"),
        ("benchmark --agents 10,1", "--agents 10,1: expected node counts of at least 2"),
        ("benchmark simulation.nodes=10", "there is no model of your own to measure"),
        ("data fetch nsl_kdd --source mirror", "--source mirror: expected an address"),
        ("down --workspace gone", "no workspace at"),
        ("job sweep", "works only inside a SLURM job"),
    ],
)
def test_arguments_are_refused(line, words, monkeypatch):
    monkeypatch.delenv("SLURM_JOB_ID", raising=False)
    assert words in refusal(line)


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("compare sweep --against sweep", "sweep would be compared with itself"),
        ("compare sweep --against other --baseline few", "Leave out --baseline"),
        ("resume other simulation.steps=10", "other has 30 steps already. Give the new total"),
        ("replay ''", "runs begin with ''"),
        ("replay RUN --pdb", "--pdb is for your own models in Python"),
        ("replay RUN --script", "which needs quorumlab: leave --script out"),
        ("verify RUN --docs", "--docs needs the name of an experiment"),
    ],
)
def test_request_that_does_not_fit_the_experiment_is_refused(line, words, copied):
    key = quorumlab.load("other", workspace=copied).runs["run_id"].iloc[0]
    assert words in refusal(f"{line.replace('RUN', key)} --workspace {shlex.quote(str(copied))}")


def test_workspace_whose_experiments_are_deleted_has_nothing_to_show():
    small = "simulation={nodes: 8, flows_per_node: 10, steps: 2}"
    run_inline(Path("workspace"), "experiment.name=a", "experiment.replicates=1", small)
    assert call("clean", "a", "--yes").code == 0
    for command in ("compare", "plot"):
        assert "this workspace has no experiment yet" in refusal(command)


def test_trend_without_benchmarks_says_so():
    done = call("benchmark", "--trend", columns=2000)
    assert done.code == 0
    assert "has no such reports yet" in done.out

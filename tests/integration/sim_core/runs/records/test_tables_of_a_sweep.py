"""One sweep of a Mesa model: its tables are Mesa's, wherever they are read."""

import re
import shutil
from pathlib import Path

import duckdb
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.own_models.recording import TOWN, assert_as_collected, by_hand
from tests.support.own_models.without_ledger import SEEDS
from tests.support.statistics.hall import both_tests

MODEL = ("--model", "m.py:Town", "check_seed=false")
RENTS, N, STEPS = (1, 2.5), 8, 5
FOLDER = Path("workspace/experiments/e")


@pytest.fixture(scope="module", autouse=True)
def sweep(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, {"m.py": TOWN}):
        size = (f"experiment.replicates={N}", f"simulation.steps={STEPS}", "collect.every=1")
        yield ran("-m", *MODEL, "parameters.rent=1,2.5", *size, "output.tables=true", name="e")


@pytest.fixture(scope="module")
def expected(sweep):
    seeds = [run["details"]["seed"] for run in sweep.runs[:N]]
    assert tuple(seeds[:2]) == SEEDS
    return by_hand([("m:Town", {"rent": rent}, seed, STEPS) for rent in RENTS for seed in seeds])


@pytest.fixture(scope="module")
def results():
    return quorumlab.load("e")


def test_every_cell_is_as_mesa_collected_it(results, expected, sweep):
    assert assert_as_collected(results, expected) > 4_000
    assert sweep.warnings == []


def test_rows_name_their_run_step_and_type(results):
    agents, model = results.agents, results.table("model")
    assert list(agents)[:8] == [
        *("run_id", "label", "parameters.rent", "replicate", "model_seed"),
        *("step", "agent", "agent_type"),
    ]
    assert list(agents["agent_type"]) == ["Owner" if n <= 2 else "Person" for n in agents["agent"]]
    assert list(model["step"]) == [0, 1, 2, 3, 4, 5] * 2 * N
    assert list(model["parameters.rent"]) == [1] * 6 * N + [2.5] * 6 * N
    assert tuple(model["model_seed"].unique()[:2]) == SEEDS
    assert model["land"][0].shape == (2, 3)


def test_columns_points_and_steps_are_chosen(results):
    some = results.table("agents", columns=["cash"], points=["rent-2.5"], steps=[0, -1])
    whole = results.agents.query("label == 'rent-2.5' and step in (0, 5)")
    assert some.to_dict("list") == whole.drop(columns=["side", "houses"]).to_dict("list")


@pytest.mark.parametrize(
    ("name", "choice", "said"),
    [
        ("agent", {}, "They have: agents, model, moves"),
        ("agents", {"columns": ["cashh"]}, "cash"),
        ("agents", {"points": ["rent-2"]}, "rent-2.5"),
        ("moves", {"steps": [1]}, "not collected by step"),
    ],
)
def test_wrong_choice_is_explained(results, name, choice, said):
    with pytest.raises(UserError, match=said):
        results.table(name, **choice)


def test_other_programs_read_the_data_set_in_one_line(results):
    keys = ["label", "replicate", "step", "agent", "cash", "side"]
    wanted = sorted(results.agents[keys].itertuples(index=False))
    of_duckdb = duckdb.sql(f"FROM '{FOLDER}/tables/agents/**/*.parquet'").df()
    for found in (pd.read_parquet(FOLDER / "tables/agents"), of_duckdb):
        assert sorted(found[keys].itertuples(index=False)) == wanted
        assert set(found["parameters.rent"].astype(float)) == set(RENTS)


def test_export_has_one_file_for_each_table(results, tmp_path):
    assert call("export", "e", str(tmp_path)).code == 0
    found = pd.read_parquet(tmp_path / "tables/moves.parquet")
    assert found.to_dict("list") == results.table("moves").drop(columns="rent").to_dict("list")


def test_groups_are_compared_with_the_run_as_the_unit(results, expected):
    last = [pd.DataFrame(each["agents"][0]).query("Step == 5") for each in expected]
    means = pd.DataFrame([each.groupby("side")["cash"].mean() for each in last])
    gains = means[N:].to_numpy() - means[:N].to_numpy()
    low, high = sorted(both_tests(gain, 0 * gain, is_paired=True) for gain in gains.T)
    found = results.compare(metrics=["cash.mean:higher"], group="side")
    assert list(found["metric"]) == ["cash.mean[side=east]", "cash.mean[side=west]"]
    assert list(found["difference"]) == pytest.approx(gains.mean(axis=0))
    assert sorted(found["p_holm"]) == pytest.approx([2 * low, max(2 * low, high)])  # Holm's
    assert list(found["verdict"]) == ["better", "worse"]
    said = call("compare", "e", "--metric", "cash.mean", "--group", "side").out
    assert "higher in cash.mean[side=east]" in said
    assert "lower in cash.mean[side=west]" in said


def test_columns_give_metrics(expected):
    first = expected[0]
    last, moves = pd.DataFrame(first["agents"][0]).query("Step == 5"), pd.DataFrame(first["moves"])
    east = pd.DataFrame(first["agents"][0]).query("side == 'east'").groupby("Step")["cash"]
    wanted = {
        "mean(cash.max)[side=east]": east.max().mean(),  # from step 0 on
        "cash.median": last["cash"].median(),
        "cash.std": last["cash"].std(),
        "cash.p90": last["cash"].quantile(0.9),
        "Owner.cash.sum": last.query("AgentID <= 2")["cash"].sum(),
        "side.count[side=west]": (last["side"] == "west").sum(),
        "mean(cash>100)": (last["cash"] > 100).mean(),
        "mean(moves.km)": moves["km"].mean(),
        "max(moves.km)[side=east]": moves.query("side == 'east'")["km"].max(),
        "cash.count[houses=1.0]": 2,
        "first(model.total)": 600,
    }
    found = quorumlab.load("e", metrics=list(wanted)).runs.loc[0, list(wanted)]
    assert found.to_dict() == pytest.approx(wanted)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (("--metric", "cash.mean", "--group", "sied"), "side"),
        (("--metric", "total", "--group", "side"), "total cannot be split into groups"),
        (("--metric", "side.mean"), "--metric side.count --group side"),
        (("--metric", "moves.who.mean", "--group", "km"), "too many for groups"),
    ],
)
def test_wrong_group_is_explained(options, said):
    done = call("compare", "e", *options)
    assert done.code == 2
    assert said in done.err


def test_verify_finds_a_changed_cell_and_replay_restores_it(results, expected, tmp_path):
    copy = shutil.copytree("workspace", tmp_path / "copy")
    run, there = results.runs["run_id"][3], ("--workspace", str(copy))
    file = quorumlab.load("e", workspace=copy).files(run)["tables/agents.parquet"]
    table = pq.read_table(file)
    pq.write_table(table, file, compression="none")  # other bytes, with the same content
    assert call("verify", "e", *there).code == 0
    cells = table.to_pydict()
    cells["cash"][7] += 1
    pq.write_table(pa.table(cells, table.schema), file)
    done = call("verify", "e", *there)
    assert done.code == 1
    assert f"run {run[:12]}: its table agents has changed" in done.out
    assert call("replay", run[:12], *there).code == 0
    assert call("verify", "e", *there).code == 0
    assert_as_collected(quorumlab.load("e", workspace=copy), expected)


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("every", "of_agents", "of_model"),
    [("null", [5], range(6)), ("2", [0, 2, 4, 5], [0, 2, 4, 5]), ("-1", [5], [5])],
)
def test_every_nth_collection_and_the_last_are_kept(results, every, of_agents, of_model):
    done = ran(*MODEL, "simulation.steps=5", f"collect.every={every}", name=f"every{every}")
    found = quorumlab.load(f"every{every}")
    whole = results.table("agents", points=["rent-1"], steps=of_agents).query("replicate < 2")
    assert list(found.agents["cash"]) == list(whole["cash"])
    assert list(found.table("model")["step"]) == [*of_model] * 2
    assert (len(found.table("moves")), len(found.steps)) == (10, 12)
    assert ("only the last step is kept" in done.said) == (every == "null")


@pytest.mark.nightly
def test_extension_has_the_rows_of_an_undisturbed_run():
    settings = (*MODEL, "collect.every=3", "collect.attributes=[agents.age]")
    whole = ran(*settings, "simulation.steps=8", "checkpoints=false", "parameters.people=3")
    for steps in (4, 8):
        more = (f"simulation.steps={steps}", "checkpoint.every=2", f"fresh={steps == 4}")
        longer = ran(*settings, *more, "parameters.people=3", name="longer")
    assert [run["resumed_from_step"] for run in longer.runs] == [4, 4]
    assert [r["details"]["tables"] for r in longer.runs] == [
        r["details"]["tables"] for r in whole.runs
    ]
    owners = quorumlab.load("longer").agents.query("agent == 1")
    assert list(owners["age"]) == list(owners["step"]) == [0, 3, 6, 8] * 2


def test_tables_that_exceed_the_disk_are_refused_after_the_first_run(monkeypatch):
    monkeypatch.setattr("quorumlab.tasks.guards.large_data.free_bytes", lambda _: 10**6)
    settings = (*MODEL, "parameters.people=200", "simulation.steps=100", "collect.every=1")
    done = attempt(*settings, "experiment.replicates=1000", "experiment.name=large")
    assert done.code == 2
    assert re.search("for their tables, but .* 1.0 MB free.*collect.every", done.err, re.DOTALL)


def test_table_beyond_the_limit_of_a_run_stops_the_experiment(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    small_limit = """
import sys
for name, module in list(sys.modules.items()):
    if name.endswith(".kept_tables"):
        module.MAX_TABLE_BYTES = 2_000
"""
    Path("m.py").write_text(TOWN + small_limit)
    settings = (*MODEL, "parameters.people=200", "simulation.steps=5", "collect.every=1")
    done = attempt(*settings, "experiment.replicates=1000")
    assert done.code == 2
    assert re.search(r"collect.every: The table \w+ is not kept", done.err)


@pytest.mark.nightly
def test_archive_is_reproduced_with_its_tables(expected, tmp_path):
    assert call("archive", "e", str(tmp_path / "e.zip")).code == 0
    done = call("reproduce", str(tmp_path / "e.zip"), str(tmp_path / "again"), "--yes")
    assert done.code == 0, done.out + done.err
    assert_as_collected(quorumlab.load("e", workspace=tmp_path / "again/workspace"), expected)

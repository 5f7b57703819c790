"""Results of other programs are compared as SciPy and statsmodels compare them."""

from __future__ import annotations

import json
import re
import shlex
import shutil
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from statsmodels.stats.multitest import multipletests

from quorumlab.tasks.mlflow.store.client import load_mlflow
from quorumlab.tasks.mlflow.store.database import TEMPLATE
from tests.support.commands.inline import call
from tests.support.statistics.hall import both_tests

N = 9


@pytest.fixture
def table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> pd.DataFrame:
    """Return results of three points with the same seeds, and write them to `results.csv`."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    luck, rows = rng.normal(size=N), []
    for detector, window, gain in (("zscore", 5, 0.0), ("zscore", 9, 0.1), ("forest", 5, 0.5)):
        for seed in rng.permutation(N):
            f1 = luck[seed] + gain + 0.1 * rng.normal()
            rows.append([detector, window, f"s{seed}", f1, rng.normal(10)])
    made = pd.DataFrame(rows, columns=["detector", "window", "seed", "f1", "seconds"])
    made.to_csv(tmp_path / "results.csv", index=False)
    return made


def compared(source: Path | str, *argv: str) -> dict[tuple[str, str], Any]:
    """Return the comparisons of a table by point and metric."""
    file = Path.cwd() / "out.json"
    done = call("compare", str(source), "--point", "detector,window", *argv, "--json", str(file))
    assert done.code == 0, done.err
    return {(c["point"], c["metric"]): c for c in json.loads(file.read_text())["comparisons"]}


@pytest.mark.parametrize("is_paired", [True, False])
def test_figures_are_those_of_scipy_and_statsmodels(table: pd.DataFrame, is_paired: bool) -> None:
    table.to_parquet("results.parquet")
    argv = ("--metric", "f1:higher", "--metric", "seconds:lower", *(["--seed", "seed"] * is_paired))
    found = compared("results.csv", *argv)
    assert found == compared("results.parquet", *argv)
    wide = table.pivot_table(index="seed", columns=["detector", "window"])
    p = {
        (f"{d},{w}", m): both_tests(wide[m, d, w], wide[m, "zscore", 5], is_paired=is_paired)
        for d, w in (("zscore", 9), ("forest", 5))
        for m in ("f1", "seconds")
    }
    assert {key: c["p"] for key, c in found.items()} == pytest.approx(p)
    adjusted = multipletests(list(p.values()), method="holm")[1]
    assert [c["p_holm"] for c in found.values()] == pytest.approx(adjusted)
    assert found["forest,5", "f1"]["verdict"] == ("better" if is_paired else "too few replicates")


@pytest.mark.usefixtures("table")
def test_another_baseline_is_suggested_only_if_two_columns_differ() -> None:
    argv = ("compare", "results.csv", "--point", "detector,window")
    assert "--baseline=" not in call(*argv).out
    assert re.search("--baseline='?zscore,5", call(*argv, "--baseline=zscore,9").out)


@pytest.mark.parametrize(("sep", "decimal"), [(",", "."), (";", "."), (";", ",")])
def test_obvious_columns_need_no_options(table: pd.DataFrame, sep: str, decimal: str) -> None:
    simple = table[table["window"] == 5][["detector", "seed", "f1"]]
    simple.to_csv("simple.csv", index=False, sep=sep, decimal=decimal)
    done = call("compare", "simple.csv", "--json", "simple.json")
    assert "--point detector --seed seed" in done.out
    (found,) = json.loads(Path("simple.json").read_text())["comparisons"]
    expected = compared("results.csv", "--seed", "seed")["forest,5", "f1"]
    assert found["p"] == pytest.approx(expected["p"])


def test_untidy_rows_are_accepted_or_pointed_out(table: pd.DataFrame) -> None:
    argv = ("compare", "results.csv", "--point", "detector,window", "--seed", "seed")
    assert "warning" not in call(*argv).out
    expected, failed = compared("results.csv", "--seed", "seed"), table.iloc[:1, :3]
    table.loc[1, "detector"] += " "
    pd.concat([failed, table, failed]).to_csv("results.csv", index=False)
    assert compared("results.csv", "--seed", "seed") == expected
    table.loc[2, "f1"], table.loc[3, "detector"] = 1e3, "ZScore"
    table.to_csv("results.csv", index=False)
    assert re.search(r"warning: data row 3: f1.*\nwarning: zscore,5 and ZScore,5", call(*argv).out)


@pytest.mark.parametrize("store", ["sqlite:///{}/mlflow.db", "{}/mlruns"])
def test_runs_in_mlflow_are_compared(
    store: str, table: pd.DataFrame, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    load_mlflow()  # without its telemetry
    from mlflow import MlflowClient

    if store.startswith("sqlite") and TEMPLATE.exists():  # migrations take seconds
        shutil.copyfile(TEMPLATE, tmp_path / "mlflow.db")
    monkeypatch.setenv("MLFLOW_TRACKING_URI", store.format(tmp_path))
    monkeypatch.setenv("MLFLOW_ALLOW_FILE_STORE", "true")
    client = MlflowClient()
    experiment = client.create_experiment("mine")
    for row in table.to_dict("records"):
        run = client.create_run(experiment).info.run_id
        for name in ("detector", "window", "seed"):
            client.log_param(run, name, row[name])
        client.log_metric(run, "f1", row["f1"])
        client.set_terminated(run)
    for status in ("FINISHED", "KILLED"):  # without parameters, like the parent of a sweep
        client.set_terminated(client.create_run(experiment).info.run_id, status)
    monkeypatch.delenv("MLFLOW_ALLOW_FILE_STORE")
    argv = ("--seed", "seed", "--metric", "f1", "--baseline", "zscore,5")
    assert compared("mlflow:mine", *argv) == compared("results.csv", *argv)


def test_mlflow_that_cannot_be_read_says_so(tmp_path: Path) -> None:
    (tmp_path / "mlflow.db").write_text("not a database" * 20)
    done = call("compare", "mlflow:mine", "--workspace", str(tmp_path))
    assert "cannot read runs from MLflow" in done.err


@pytest.mark.parametrize(
    ("argv", "reason"),
    [
        (["results.csv"], "(?s)differ in window.*--point '?detector,window"),
        (["steps.csv"], "several rows per run"),
        (["rounds.csv", "--point", "p"], "(?s)several rows per run.*--run row"),
        (["twice.csv", "--point", "p", "--seed", "s"], "(?s)same (p, )?s"),
        (["numbers.csv"], "--point is missing.* p, seed, m"),
        (["results.csv", "--point", "detectr"], "did you mean detector"),
        (
            ["results.csv", "--point", "detector", "--seed", "seed"],
            "(?s)differ in window.*--point '?detector,window",
        ),
        (["results.csv", "--point", "window", "--metric", "detector"], "only numbers: .*zscore"),
        (["gap.csv", "--point", "p", "--seed", "s"], "column 's' has no value in row 2"),
        (["mlflow:none", "--point", "p"], "no such experiment"),
        (["none.csv", "--point", "a"], "none.csv: No such file"),
        (["results.csv", "other.csv", "--point", "a"], "other.csv: No such file"),
        (["quick", "--seed", "seed"], "are for tables"),
    ],
)
@pytest.mark.usefixtures("table")
def test_mistakes_are_explained(argv: list[str], reason: str) -> None:
    Path("steps.csv").write_text("p,step,m\na,1,2\na,2,3\n")
    Path("rounds.csv").write_text("p,iteration,m\na,1,2\na,2,7\na,3,3\nb,1,5\nb,2,1\nb,3,4\n")
    Path("twice.csv").write_text("p,s,m\na,1,2\na,2,7\na,3,3\na,3,4\nb,1,5\nb,2,1\nb,3,4\n")
    Path("numbers.csv").write_text("p,seed,m\n1,1,2\n2,1,3\n")
    Path("gap.csv").write_text("p,s,m\nNone,1,2\nNone,,3\n")
    done = call("compare", *argv)
    assert done.code == 2
    assert re.search(reason, done.err)


@pytest.mark.parametrize(
    ("rows", "code", "expected"),
    [
        ("p,x,ms a,1,1 a,2,2 b,1,9 b,2,timeout", 2, "'ms' must contain only numbers.*timeout"),
        ("p;x;ms a;0,5;918 a;0,6;920 b;0,5;1.230 b;0,6;1.240", 2, "1.230 is ambiguous"),
        ("p,x a,1,2 a,1,3 b,1,8 b,1,9", 2, "more cells than the header"),
        ("p,x a,1, a,2, b,81, b,82,", 0, "b is higher"),
        ("p;x a;1,2E-05 a;1,3E-05 b;8,1E-05 b;8,2E-05", 0, "b is higher"),
        ("p,s,x a,1,10 a,2,50 a,3,90 b,1.0,30 b,2.0,71 b,3.0,110", 0, "b is higher"),
        ("p,s,x a,1,1 a,2,2 b,3,8 b,4,9", 0, "few common seeds or none"),
        (",p,x 0,a,1 1,a,2 2,b,8 3,b,9", 0, "^(?!.*Unnamed)"),
    ],
)
def test_untidy_numbers_never_change_a_verdict_silently(
    tmp_path: Path, rows: str, code: int, expected: str
) -> None:
    (file := tmp_path / "untidy.csv").write_text(rows.replace(" ", "\n"))
    done = call("compare", str(file), "--point", "p", *["--seed", "s"] * (",s," in rows))
    assert done.code == code, done.err
    assert re.search(expected, " ".join((done.out + done.err).split()))


def test_advice_for_a_sorted_column_per_strategy_pairs_the_cells_of_a_row(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(4)
    old = np.sort(rng.normal(900, 200, 60))
    new = old - 30 + rng.normal(0, 8, 60)
    pd.DataFrame({"old": old, "new": new}).to_csv("costs.csv", index=False)
    refusal = call("compare", "costs.csv", "--columns", "old,new", columns=400).err
    for advised, is_paired in zip(
        re.findall(r"quorumlab (compare .*)", refusal), (True, False), strict=True
    ):
        assert call(*shlex.split(advised), "--json", "out.json").code == 0
        (found,) = json.loads(Path("out.json").read_text())["comparisons"]
        for end in (found["ci_low"], found["ci_high"]):
            assert both_tests(new, old, is_paired=is_paired, difference=end) == pytest.approx(0.05)

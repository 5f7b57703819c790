"""The command `compare` on finished experiments."""

from __future__ import annotations

import csv
import json
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from quorumlab.flows.comparing.experiments import parse_smallest
from quorumlab.sim_core.errors import UserError
from tests.support.commands.inline import call
from tests.unit.flows.conftest import REPLICATES


def compared(workspace: Path, *argv: str) -> Any:
    """Return the JSON document of a comparison."""
    file = workspace.parent / "comparison.json"
    done = call("compare", *argv, "--json", str(file), "--workspace", str(workspace))
    assert done.code == 0, done.err
    return json.loads(file.read_text())


def refusal(workspace: Path, *argv: str) -> str:
    """Return the message of a comparison that is refused."""
    done = call("compare", *argv, "--workspace", str(workspace))
    assert done.code == 2
    return done.err


def change(workspace: Path, statement: str) -> None:
    with closing(sqlite3.connect(workspace / "ledger.db")) as database, database:
        assert database.execute(statement).rowcount > 0


def test_files_have_every_comparison(finished: Path, tmp_path: Path) -> None:
    page, table = tmp_path / "new" / "c.html", tmp_path / "c.csv"
    files = ("--html", str(page), "--csv", str(table))
    document = compared(finished, "sweep", "--alpha", "0.02", *files)
    assert (document["alpha"], document["baseline"]) == (0.02, "few")
    assert document["experiments"][0]["points"] == ["few", "many", "few_late", "many_late"]
    found = {(c["point"], c["metric"]): c for c in document["comparisons"]}
    rows = csv.DictReader(table.read_text("utf-8-sig").splitlines())
    assert [(row["point"], row["metric"]) for row in rows] == list(found)
    f1 = found["many", "f1"]
    assert (f1["n"], f1["is_paired"]) == (REPLICATES, True)
    assert f1["variance_saved"] > 0.3, "replicates have their traffic in common"
    assert "messages_sent" in page.read_text()


def test_baseline_turns_the_verdict_around(finished: Path) -> None:
    verdicts = []
    for baseline, point in (("few", "many"), ("many", "few")):
        argv = ("sweep", "--baseline", baseline, "--metric", "messages_sent", "--alpha", "0.2")
        found = {c["point"]: c["verdict"] for c in compared(finished, *argv)["comparisons"]}
        verdicts.append(found[point])
    assert verdicts == ["worse", "better"]


def test_two_factors_suggest_another_baseline_and_fit_80_columns(finished: Path) -> None:
    shown = call("compare", "sweep", "--workspace", str(finished), columns=80).out
    assert "--baseline=many" in shown.split()
    assert "…" not in shown


def test_experiments_of_different_seeds_are_independent_samples(finished: Path) -> None:
    document = compared(finished, "other", "sweep", "--metric", "f1")
    assert document["baseline"] == "other/base"
    assert {c["point"] for c in document["comparisons"]} >= {"sweep/few", "sweep/many"}
    assert not any(c["is_paired"] for c in document["comparisons"])


@pytest.mark.parametrize(
    ("argv", "named"),
    [
        (["sweep", "--baseline", "fewer"], "few"),
        (["sweep", "--metric", "f2"], "f1"),
        (["sweeps"], "sweep"),
        (["sweep", "--smallest-effect", "tiny"], "--smallest-effect tiny"),
    ],
)
def test_unknown_names_are_refused(finished: Path, argv: list[str], named: str) -> None:
    assert named in refusal(finished, *argv)


def test_quarantined_run_is_named_and_only_left_out_of_an_observed_mean(copied: Path) -> None:
    change(
        copied,
        "UPDATE run SET state = 'quarantined', error = 'one vote too many' "
        "WHERE id = (SELECT run FROM experimentrun WHERE experiment = 'sweep' AND point = 1)",
    )
    done = call("compare", "sweep", "--workspace", str(copied))
    assert "one vote too many" in done.out
    many = [c for c in compared(copied, "sweep")["comparisons"] if c["point"] == "many"]
    assert {(c["verdict"], c["difference"]) for c in many} == {("undefined", None)}
    observed = compared(copied, "sweep", "--metric", "observed(f1)")["comparisons"]
    assert [c["n"] for c in observed if c["point"] == "many"] == [REPLICATES - 1]


def test_other_versions_of_the_model_are_refused_unless_asked_for(copied: Path) -> None:
    change(copied, "UPDATE run SET model_version = 'elder' WHERE seed = 2")
    assert "elder" in refusal(copied, "sweep", "other")
    assert compared(copied, "sweep", "other", "--across-versions")["notes"]


@pytest.mark.parametrize("text", ["0.02", "-5%", "f1=", "0%", "1.2.3%"])
def test_meaningless_smallest_effects_are_refused(text: str) -> None:
    with pytest.raises(UserError, match="--smallest-effect"):
        parse_smallest([text])

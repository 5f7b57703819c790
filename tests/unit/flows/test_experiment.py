"""An experiment from configuration to files: reuse, growth, failure, quarantine."""

from __future__ import annotations

import json
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest

from tests.support.commands.inline import call, heads, run_inline, runs_with_work
from tests.support.ledger.ledger_tools import rechain

NAMED = (
    "experiment.name=small",
    "experiment.replicates=2",
    "simulation={nodes: 12, flows_per_node: 10, steps: 30}",
    "+points.honest=[]",
    "+points.poisoned=['adversary=poisoner']",
)
RUN = {
    "run_id", "point", "replicate", "state", "steps", "steps_executed", "resumed_from_step",
    "horizon", "ledger_head", "ledger_rows", "metrics", "wall_seconds", "error",
}  # fmt: skip
METRICS = {
    "precision", "recall", "f1", "mcc", "auroc", "true_confirmations", "false_confirmations",
    "detection_delay_steps", "detected_share", "immunity_share", "benign_blocked_share",
    "messages_sent", "messages_lost", "steps_per_minute", "peak_rss_mb", "cpu_seconds",
    "wall_seconds",
}  # fmt: skip


def test_same_command_again_executes_and_writes_nothing(tmp_path: Path) -> None:
    first = run_inline(tmp_path, *NAMED, "output.tables=true")
    assert first.counts == {"planned": 4, "finished": 4, "reused": 0, "failed": 0, "quarantined": 0}
    folder = tmp_path / "experiments/small"
    tables = [folder / "runs.parquet", folder / "report.html"]
    before = [path.stat().st_mtime_ns for path in tables]
    second = run_inline(tmp_path, *NAMED, "output.tables=true")
    assert second.counts == first.counts | {"reused": 4}
    assert heads(second) == heads(first)
    assert [path.stat().st_mtime_ns for path in tables] == before
    tables[0].unlink()
    run_inline(tmp_path, *NAMED, "output.tables=true")
    assert tables[0].exists()


def test_experiment_grows_by_replicates_points_and_steps(tmp_path: Path) -> None:
    before = run_inline(tmp_path, *NAMED)
    argv = (*NAMED, "experiment.replicates=3")
    more = run_inline(tmp_path, *argv)
    assert (more.counts["reused"], more.counts["finished"]) == (4, 6)
    assert heads(before).items() <= heads(more).items()
    argv += ("+points.flipped=['adversary=flipper']",)
    wider = run_inline(tmp_path, *argv)
    assert (wider.counts["reused"], wider.counts["finished"]) == (6, 9)
    longer = runs_with_work(run_inline(tmp_path, *argv, "simulation.steps=40"))
    assert {(r.resumed_from_step, r.steps_executed) for r in longer} == {(30, 10)}


def test_failed_runs_are_tried_again(tmp_path: Path) -> None:
    late = run_inline(tmp_path, *NAMED, "limits.max_seconds=0.000001")
    assert (late.state, late.counts["failed"]) == ("failed", 4)
    assert all("limits.max_seconds" in str(error) for error in late.results.all_runs.error)
    assert run_inline(tmp_path, *NAMED).counts["finished"] == 4


def test_more_detail_needs_the_runs_again_and_is_kept(tmp_path: Path) -> None:
    few = run_inline(tmp_path, *NAMED)
    many = run_inline(tmp_path, *NAMED, "ledger.detail=all")
    assert many.counts["reused"] == 0
    assert heads(few) == heads(many)
    assert run_inline(tmp_path, *NAMED).counts["reused"] == 4
    longer = runs_with_work(run_inline(tmp_path, *NAMED, "simulation.steps=40"))
    assert {r.steps_executed for r in longer} == {10}
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as database:
        ((last,),) = database.execute("SELECT max(step) FROM alert")
    assert last >= 30, "new steps have all detail too"


def test_files_have_their_documented_contents(finished: Path) -> None:
    folder = finished / "experiments" / "sweep"
    summary = json.loads((folder / "summary.json").read_text())
    assert (
        summary["validation"].items() >= {"success": True, "expectations": 37, "failed": []}.items()
    )
    assert set(summary) >= {"experiment", "key", "state", "counts", "wall_seconds", "environment"}
    assert set(summary["runs"][0]) >= RUN
    assert set(summary["runs"][0]["metrics"]) >= METRICS
    point = summary["points"][1]
    assert point["point"] == {"adversary.share": 0.4, "consensus.vote_deadline": 3}
    assert set(point["metrics"]["f1"]) == {
        "n",
        "mean",
        "ci_low",
        "ci_high",
        "sd",
        "range_low",
        "range_high",
    }
    document = json.loads((folder / "comparison.json").read_text())
    assert document["comparisons"] == summary["comparisons"]
    assert len(pd.read_parquet(folder / "runs.parquet")) == len(summary["runs"])
    assert len(pd.read_parquet(folder / "steps.parquet")) == len(summary["runs"]) * 30
    for name in ("config.yaml", "validation.json", "validation.html", "report.html"):
        assert (folder / name).stat().st_size > 0


def test_status_shows_whole_keys_and_heads_in_a_narrow_terminal(finished: Path) -> None:
    runs = json.loads((finished / "experiments" / "sweep" / "summary.json").read_text())["runs"]
    shown = call("status", "sweep", "--workspace", str(finished), columns=80).out
    for run in runs:
        assert f" {run['run_id'][:12]} " in shown
        assert f" {run['ledger_head'][:12]} " in shown


@pytest.mark.parametrize(
    "change",
    ["metrics SET tp = tp + 1 WHERE run = ? AND step = 3", "run SET seed = seed + 1 WHERE id = ?"],
)
def test_broken_run_is_quarantined_and_restored_by_replay(tmp_path: Path, change: str) -> None:
    strict = (*NAMED, "validation.mode=strict")
    sound = run_inline(tmp_path, *strict)
    victim = next(sound.results.all_runs.each())
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as database, database:
        database.execute(f"UPDATE {change}", (victim.number,))
    rechain(tmp_path / "ledger.db", victim.run_id, with_links=False)

    refused = run_inline(tmp_path, *strict)
    assert (refused.state, refused.counts["quarantined"]) == ("failed", 1)
    assert refused.validation is not None
    assert {f["run_id"] for f in refused.validation["failed"]} == {victim.run_id}
    assert [point["f1"].n for point in refused.results.points] == [1, 2]

    status = call("status", "small", "--workspace", str(tmp_path), columns=80).out
    assert re.search(rf"1 run quarantined at .*\(run {victim.run_id[:12]}\)", status)
    assert call("replay", victim.run_id[:12], "--workspace", str(tmp_path)).code == 0
    assert call("verify", "--workspace", str(tmp_path)).code == 0
    healed = run_inline(tmp_path, *strict)
    assert healed.state == "finished"
    assert heads(healed) == heads(sound)

"""Profiles of a single run, and of runs of an experiment."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.inline import call, heads, run_inline

SMALL = ("experiment.name=small", "experiment.replicates=2", "simulation={nodes: 8, steps: 20}")


@pytest.mark.nightly
def test_profiled_runs_have_reports_and_the_same_results(tmp_path: Path) -> None:
    done = call("profile", *SMALL, f"workspace={tmp_path / 'single'}")
    assert done.code == 0, done.err
    [folder] = (tmp_path / "single/profiles").iterdir()
    names = {"time.html", "time.txt", "memory.html", "growth.txt", "quorumlab.log"}
    assert {path.name for path in folder.iterdir()} == names | {"resources.jsonl"}
    assert not (tmp_path / "single/ledger.db").exists()
    plain = run_inline(tmp_path / "plain", *SMALL)
    profiled = run_inline(tmp_path / "profiled", *SMALL, "profiling.kind=time")
    assert heads(profiled) == heads(plain)
    assert list(tmp_path.glob("profiled/experiments/small/profiles/*/time.html"))

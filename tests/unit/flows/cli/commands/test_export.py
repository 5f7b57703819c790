"""An exported experiment is complete, and can be read without this program."""

from __future__ import annotations

import hashlib
import json
from pathlib import Path

import pandas as pd
import pytest

from quorumlab import load
from quorumlab.sim_core.built_in.engine.entries import KINDS
from tests.support.commands.inline import call, run_inline


def test_tables_hold_what_the_ledger_holds(finished: Path, tmp_path: Path) -> None:
    target = tmp_path / "out"
    done = call("export", "sweep", str(target), "--workspace", str(finished))
    assert done.code == 0, done.err
    runs = load("sweep", workspace=finished).runs
    heads = dict(zip(runs["run_id"], runs["ledger_head"], strict=True))
    tables = {
        kind: pd.read_parquet(target / f"ledger/{kind}.parquet") for kind in ("block", *KINDS)
    }
    last = tables["block"].sort_values("step").groupby("run_id").last()
    assert {key: digest.hex() for key, digest in last["hash"].items()} == heads
    assert sum(map(len, tables.values())) == runs["ledger_rows"].sum()
    assert pd.read_parquet(target / "runs.parquet")["run_id"].tolist() == list(heads)
    described = (target / "experiment.json").read_text()
    assert json.loads(described)["config"]["simulation"]["steps"] == 30
    assert str(finished) not in described

    manifest = json.loads((target / "manifest.json").read_text())["files"]
    files = {p.relative_to(target).as_posix() for p in target.rglob("*.*")} - {"manifest.json"}
    assert set(manifest) == files
    for name, digest in manifest.items():
        assert hashlib.sha256((target / name).read_bytes()).hexdigest() == digest


def test_rows_beyond_the_horizon_are_left_out(tmp_path: Path) -> None:
    argv = ("experiment.replicates=1", "simulation.nodes=8")
    run_inline(tmp_path, *argv, "experiment.name=short", "simulation.steps=10")
    run_inline(tmp_path, *argv, "experiment.name=long", "simulation.steps=20")
    call("export", "short", str(tmp_path / "out"), "--workspace", str(tmp_path))
    assert pd.read_parquet(tmp_path / "out/ledger/block.parquet")["step"].max() == 9


@pytest.mark.parametrize(("name", "target"), [("sweep", ""), ("unknown", "out")])
def test_refused_export_changes_nothing(
    finished: Path, tmp_path: Path, name: str, target: str
) -> None:
    (tmp_path / "mine").write_text("mine")
    done = call("export", name, str(tmp_path / target), "--workspace", str(finished))
    assert done.code == 2
    assert (name if target else str(tmp_path)) in done.err
    assert [path.name for path in tmp_path.iterdir()] == ["mine"]

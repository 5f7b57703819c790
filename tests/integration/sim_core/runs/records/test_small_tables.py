"""Small tables are stored together, and large ones once."""

from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from quorumlab.sim_core.runs.files.run_files import RunFiles
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import ran, shared_project

MODEL = """
import random
def run(seed=0):
    print("a private line")
    draw = random.Random(seed).random
    return {"y": seed, "rows": [{"of": seed, "x": draw()} for _ in range(20_000 if seed == 3 else 2)]}
"""
SMALL, ROWS = Path("workspace/run_files/small.db"), Path("workspace/experiments/e/tables/rows")


@pytest.fixture(autouse=True)
def _project(tmp_path_factory):
    with own_environment(), shared_project(tmp_path_factory, {"m.py": MODEL}):
        yield


def sweep(*seeds, more=()):
    keys = f"experiment.seeds={list(seeds)}", f"experiment.replicates={len(seeds)}"
    ran("--model", "m.py:run", "check_seed=false", "output.tables=true", *keys, *more, name="e")
    return quorumlab.load("e")


def test_extension_has_each_row_once_and_links_a_large_table():
    first = sweep(1, 2)
    first.files(first.runs["run_id"][0])
    found = sweep(1, 2, 3, 4)
    assert pd.read_parquet(ROWS)["of"].tolist() == [1, 1, 2, 2, *[3] * 20_000, 4, 4]
    _, large, _ = sorted(ROWS.rglob("*.parquet"))
    assert large.samefile(found.files(found.runs["run_id"][2])["tables/rows.parquet"])
    assert b"a private line" in SMALL.read_bytes()
    assert call("clean", "e", "--yes").code == 0
    assert list(SMALL.parent.iterdir()) == [SMALL]
    assert b"a private line" not in SMALL.read_bytes()


@pytest.mark.nightly
@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_hosts_that_share_postgresql_share_no_sqlite_file(postgres, is_of_earlier_release):
    ledger = "ledger=postgresql", f"ledger.url='{postgres.create()}'"
    with pytest.MonkeyPatch.context() as patch:
        if is_of_earlier_release:  # 0.5.0 packed files with either ledger
            patch.setattr(RunFiles, "_can_pack", lambda _: True)
        sweep(1, 2, more=ledger)
    assert SMALL.exists() == is_of_earlier_release
    before = SMALL.read_bytes() if is_of_earlier_release else None
    found = sweep(1, 2, 3, 4, more=ledger)
    assert (SMALL.read_bytes() if SMALL.exists() else None) == before
    expected = [1, 1, 2, 2, *[3] * 20_000, 4, 4]
    assert found.table("rows")["of"].tolist() == pd.read_parquet(ROWS)["of"].tolist() == expected
    printed = {found.files(run)["printed.txt"].read_text() for run in found.runs["run_id"]}
    assert printed == {"a private line\n"}
    assert call("verify").code == 0
    assert call("clean", "e", "--yes").code == 0
    assert not any(b"private" in f.read_bytes() for f in SMALL.parent.rglob("*") if f.is_file())


def test_advice_for_a_damaged_file_restores_the_tables():
    sweep(1, 2)
    SMALL.write_bytes(b"no database" * 1_000)
    done = call("resume", "e")
    assert (done.code, "move it away" in done.err) == (2, True)
    SMALL.rename("workspace/damaged.db")
    assert call("resume", "e").code == 0
    assert quorumlab.load("e").table("rows")["of"].tolist() == [1, 1, 2, 2]

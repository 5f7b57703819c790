"""A checkpoint that travels in parts is as safe as a small one."""

import hashlib
import random
import sqlite3
import zlib
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.commands.inline import OutcomeListener, call, runs_with_work
from tests.support.commands.projects import run, write
from tests.support.own_models.large_states import FIELD, PROGRAM, field_by_hand


@pytest.fixture(autouse=True)
def models(project):
    write({"m.py": FIELD, "program.py": PROGRAM})


def record(steps, *more, model="m.py:Field", listener=None):
    settings = ("checkpoint.every=4", "experiment.name=a", f"simulation.steps={steps}")
    return runs_with_work(run(model, *settings, *more, listener=listener))[0]


def files():
    return sorted(Path("workspace/checkpoints").iterdir())


def alter(path):
    content = bytearray(path.read_bytes())
    content[3_000_000] ^= 1
    path.write_bytes(content)
    return hashlib.sha256(content).hexdigest()


def test_run_is_extended_and_its_files_are_cleaned_and_deleted():
    record(8, "check_seed=true")
    assert all(path.read_bytes().startswith(b"quorumlab parts 1\n") for path in files())
    longer = record(16, "check_seed=true")
    assert (longer.resumed_from_step, longer.details.get("warnings")) == (8, None)
    assert longer.metrics["x"] == field_by_hand(16)
    assert call("verify", "a").code == call("clean").code == 0
    assert not any("-00000012-" in path.name for path in files())
    files()[0].with_name(f".{files()[0].name}.tmp").touch()  # as a kill leaves it
    assert call("clean", "a", "--yes").code == 0
    assert not files()


def test_program_gets_its_state_back():
    for steps in (4, 8):
        found = record(steps, "checkpoints=true", "check_seed=true", model="python program.py")
    assert found.resumed_from_step == 4
    assert found.metrics["x"] == zlib.crc32(random.Random(5).randbytes(5_000_000)[8:])


def test_altered_part_is_refused_even_with_its_hash_in_the_ledger():
    record(4)
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        ledger.execute("UPDATE checkpointfile SET sha256 = ?", (alter(*files()),))
    found = record(8, listener=(listener := OutcomeListener()))
    assert "signature" in listener.warnings[0]
    assert (found.resumed_from_step, found.metrics["x"]) == (0, field_by_hand(8))

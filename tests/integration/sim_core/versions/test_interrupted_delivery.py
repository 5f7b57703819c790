"""Wherever a delivery stops, files are whole, and the same command delivers each output once."""

import errno
import os
import signal
import subprocess
from contextlib import chdir
from itertools import count
from pathlib import Path

import pytest

from quorumlab import load
from quorumlab.sim_core.system.machine import fault_points
from tests.support.commands.inline import call
from tests.support.commands.program import COMMAND
from tests.support.commands.projects import SETTINGS, command, write
from tests.support.commands.warm import run_process
from tests.support.own_models.deliveries import BEFORE, expect_delivered_once, expect_whole

RUN = ("m.py:f", "experiment.replicates=2", "experiment.name=e")
FULL = OSError(errno.ENOSPC, "No space left on device")


def killed_at(fault, *overrides):
    arguments = [COMMAND, "run", "--model", RUN[0], *SETTINGS, *RUN[1:], *overrides]
    environment = os.environ | {"QUORUMLAB_FAULT": f"{fault}:kill"}
    done = run_process(arguments, env=environment, stdout=None, stderr=None)
    assert done.returncode == -signal.SIGKILL


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("error", "first"), [(KeyboardInterrupt(), 1), (FULL, 2)], ids=["ctrl-c", "full"]
)
def test_ctrl_c_or_a_full_disk_in_the_course_of_a_delivery(monkeypatch, error, first):
    """The nightly tests kill the command at each of these points."""
    for stop in count(first, 4):
        calls = count(1)

        def act(point, calls=calls, stop=stop):
            if point.startswith("deliver.") and next(calls) == stop:
                raise error

        Path(str(stop)).mkdir()
        with chdir(str(stop)):
            write(BEFORE)
            with monkeypatch.context() as patch:
                patch.setattr(fault_points, "actions", [act])
                stopped = command(*RUN)
            if stopped.code == 0:
                break
            assert "same command again" in stopped.err
            assert not list(Path().rglob(".quorumlab-*"))
            expect_whole()
            again = command(*RUN) if stop % 3 else call("resume", "e")
            assert again.code == 0, again
            expect_delivered_once()
            assert list(load("e").runs["result"]) == [7, 7]
    assert stop > 30


@pytest.mark.nightly
def test_clean_removes_what_a_kill_leaves(tmp_path, monkeypatch):
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    write(BEFORE)
    killed_at("deliver.write:2", "executor=processes", "executor.num_cpus=1")
    expect_whole()
    assert list(Path().rglob(".quorumlab-*"))
    assert "unfinished outputs" in subprocess.check_output([COMMAND, "clean"], text=True)
    assert not list(Path().rglob(".quorumlab-*"))
    again = [COMMAND, "run", "--model", RUN[0], *SETTINGS, *RUN[1:], "executor=processes"]
    subprocess.run([*again, "executor.num_cpus=1"], check=True)
    expect_delivered_once()
    subprocess.run([*again, "executor.num_cpus=1", "experiment.name=other"], check=True)
    assert not list(tmp_path.glob("tmp/*/checkouts-*/*"))


def test_rows_that_a_kill_has_cut_off_are_completed():
    write(BEFORE)
    killed_at("deliver.write:3")  # just before the first rows are appended
    with Path("history.log").open("a") as log:
        log.write("row\nro")
    assert call("resume", "e").code == 0
    expect_delivered_once()


@pytest.mark.nightly
def test_edit_after_an_interruption_is_not_taken_for_an_output():
    write(BEFORE)
    killed_at("deliver.end:1")
    write({"count.txt": "100"})
    said = command(*RUN).out
    assert "count.txt changed" in said
    assert "changed while the run" in said
    assert "100" in [file.read_text() for file in Path("workspace/replaced").rglob("count.txt")]


def test_file_that_is_added_after_an_interruption_is_seen(monkeypatch):
    def interrupt(point):
        if point == "step":
            raise KeyboardInterrupt

    write({"m.py": "import glob\ndef f(): return len(glob.glob('*.m' + 'd'))"})
    with monkeypatch.context() as patch:
        patch.setattr(fault_points, "actions", [interrupt])
        assert command(*RUN).code != 0
    write({"a.md": ""})
    assert command(*RUN).code == 0
    assert list(load("e").runs["result"]) == [1, 1]

"""Wherever a command stops, the project is unchanged, and the next command has all outputs."""

import errno

import pytest

from quorumlab import load
from quorumlab.sim_core.system.machine import fault_points
from tests.support.commands.inline import call
from tests.support.commands.projects import command, write
from tests.support.own_models.outputs import BEFORE, expect_outputs, expect_whole

RUN = ("m.py:f", "experiment.replicates=2", "experiment.name=e")
FULL = OSError(errno.ENOSPC, "No space left on device")


@pytest.mark.parametrize("error", [KeyboardInterrupt(), FULL], ids=["ctrl-c", "full"])
@pytest.mark.parametrize("point", ["commit.rows", "write.exchange"])
def test_ctrl_c_or_a_full_disk_while_outputs_are_stored(monkeypatch, error, point):
    """The nightly tests kill the command at these points."""

    def act(reached):
        if reached == point:
            raise error

    write(BEFORE)
    with monkeypatch.context() as patch:
        patch.setattr(fault_points, "actions", [act])
        assert command(*RUN).code != 0
    expect_whole()
    assert call("resume", "e").code == 0
    expect_outputs()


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

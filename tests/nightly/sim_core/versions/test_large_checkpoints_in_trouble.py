"""Large checkpoints with full disks, and with a file that changes."""

import errno
from itertools import count

import pytest

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.system.machine import fault_points
from quorumlab.tasks.execution.simulating import simulate_batch
from tests.integration.sim_core.versions.test_large_checkpoints import alter, files, models, record
from tests.support.commands.projects import write
from tests.support.own_models.large_states import FIELD, field_by_hand

__all__ = ["models"]


def test_part_that_changes_after_the_check_is_never_loaded(monkeypatch):
    record(4)
    load = simulate_batch.load_checkpoint
    monkeypatch.setattr(
        simulate_batch, "load_checkpoint", lambda *given: (load(*given), alter(*files()))[0]
    )
    found = record(8)
    assert "SHA-256" in found.details["warnings"][0]
    assert (found.resumed_from_step, found.metrics["x"]) == (0, field_by_hand(8))


def test_full_workspace_leaves_only_the_earlier_checkpoint(monkeypatch):
    record(4)
    before = files()
    for place, skipped in (("checkpoint.write", 3), ("checkpoint.rename", 0)):

        def fill(point, place=place, calls=count(-skipped)):  # noqa: B008
            if point == place and next(calls) == 0:
                raise OSError(errno.ENOSPC, "No space left on device")

        with monkeypatch.context() as patch:
            patch.setattr(fault_points, "actions", [fill])
            with pytest.raises(FileWriteError):
                record(8)
        assert files() == before
    found = record(8)
    assert (found.resumed_from_step, found.metrics["x"]) == (4, field_by_hand(8))


def test_run_goes_on_if_the_temporary_folder_is_full():
    limit = "import resource; resource.setrlimit(resource.RLIMIT_FSIZE, (10**6, 10**6))"
    write({"m.py": limit + FIELD})
    found = record(8)
    assert "set TMPDIR" in found.details["warnings"][0]
    assert found.metrics["x"] == field_by_hand(8)

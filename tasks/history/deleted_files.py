"""Remove the files of attempts that are deleted from the ledger."""

from __future__ import annotations

import shutil
from collections.abc import Collection
from pathlib import Path

from quorumlab.sim_core.ledger.deletion import Unused
from quorumlab.sim_core.runs.run_files import RunFiles, attempt_name
from quorumlab.sim_core.versions.pending import DeliveryRecord


def remove_files(workspace: Path, unused: Collection[Unused]) -> None:
    """Delete the files of attempts from the workspace. What is pending of them is never delivered."""
    record, attempts = DeliveryRecord(workspace), [(a.run_key, a.attempt) for a in unused]
    names = {attempt_name(*each) for each in attempts}
    for run in record.pending_runs():
        if run.partition("-")[0] in names:
            record.finish(run)
    for folder in RunFiles(workspace).folders_of(attempts):
        shutil.rmtree(folder)

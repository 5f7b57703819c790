"""The exit code of quorumlab.sbatch, with stand-ins that time SLURM's signal exactly."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.docs.pages import ROOT

JOB = {"SLURM_JOB_ID": "test", "SLURM_JOB_NUM_NODES": "1", "SLURM_CPUS_ON_NODE": "1"}


@pytest.mark.parametrize("code", [0, 3])
def test_signal_during_the_clean_up_leaves_the_exit_code(tmp_path, code):
    programs = {
        "quorumlab": f'[ "$1" != run ] || exit {code}',
        "srun": '[ "$1" != --overlap ] || { kill -USR1 $PPID; touch signalled; }',
    }
    for name, text in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    path = os.pathsep.join([str(tmp_path), str(Path(sys.executable).parent), os.environ["PATH"]])
    done = subprocess.run(
        ["bash", ROOT / "deployments/ray/quorumlab.sbatch", "study"],
        cwd=tmp_path,
        env=os.environ | JOB | {"PATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (tmp_path / "signalled").exists()
    assert (done.returncode, done.stderr) == (code, "")

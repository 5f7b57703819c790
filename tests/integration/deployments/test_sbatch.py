"""The exit code of quorumlab.sbatch, with stand-ins that time SLURM's signal exactly."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.support.docs.pages import ROOT

JOB = {"SLURM_JOB_ID": "test", "SLURM_JOB_NUM_NODES": "1", "SLURM_CPUS_ON_NODE": "1"}


def run_job(folder, programs):
    folder.mkdir(exist_ok=True)
    for name, text in programs.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    path = os.pathsep.join([str(folder), str(Path(sys.executable).parent), os.environ["PATH"]])
    return subprocess.run(
        ["bash", ROOT / "deployments/ray/quorumlab.sbatch", "study"],
        cwd=folder,
        env=os.environ | JOB | {"PATH": path},
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,
    )


@pytest.mark.parametrize("code", [0, 3])
def test_signal_during_the_clean_up_leaves_the_exit_code(tmp_path, code):
    programs = {
        "quorumlab": f'[ "$1" != run ] || exit {code}',
        "srun": '[ "$1" != --overlap ] || { kill -USR1 $PPID; touch signalled; }',
    }
    done = run_job(tmp_path, programs)
    assert (tmp_path / "signalled").exists()
    assert (done.returncode, done.stderr) == (code, "")


@pytest.mark.parametrize("code", [0, 130])
def test_signal_as_the_experiment_ends_leaves_the_exit_code(tmp_path, code):
    """Bash can lose the exit code if a signal interrupts `wait`. It is a race, so try it often."""
    ending = f'trap "" TERM; sleep 1.5; kill -USR1 $PPID; exit {code}'
    programs = {
        "quorumlab": f'[ "$1" != run ] || {{ {ending}; }}',
        "srun": "true",
        "scontrol": 'touch "$1"',
    }
    folders = [tmp_path / str(n) for n in range(20)]
    with ThreadPoolExecutor(len(folders)) as threads:
        jobs = list(threads.map(lambda folder: run_job(folder, programs), folders))
    assert {(job.returncode, job.stderr) for job in jobs} == {(code, "")}
    assert {(folder / "requeue").exists() for folder in folders} == {code == 130}


def test_signal_to_all_processes_of_the_job_queues_it_again(tmp_path):
    programs = {
        "quorumlab": '[ "$1" != run ] || { sleep 1.5; kill -USR1 0; }',
        "srun": "true",
        "scontrol": 'touch "$1"',
    }
    assert run_job(tmp_path, programs).returncode > 128
    assert (tmp_path / "requeue").exists()

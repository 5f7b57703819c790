"""quorumlab.sbatch under a real SLURM."""

import random

import pytest

from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT
from tests.support.services.slurm import slurm, wait_until

MODEL = """
import os, random, time

class Walk:
    def __init__(self, seed=0):
        self.random, self.x = random.Random(seed), 0.0

    def step(self):
        time.sleep(0 if "SLURM_RESTART_COUNT" in os.environ else 1)
        self.x += self.random.random()
        return {"x": self.x}
"""
STEPS = 500
RUN = f"--model model.py:Walk simulation.steps={STEPS} checkpoint.every=10 experiment.replicates=4"
QUICK = "orchestrator=none tracking=off output.plots=false validation=off"


@pytest.mark.timeout(1200)
def test_job_resumes_after_its_time_limit(tmp_path, tmp_path_factory):
    project, script = Program(tmp_path), ROOT / "deployments/ray/quorumlab.sbatch"
    (tmp_path / "model.py").write_text(MODEL)
    with slurm(tmp_path_factory.mktemp("slurm")) as shell:
        shell(
            f"sbatch --nodes=2 --cpus-per-task=1 --mem=2G --time=60 {script} walk {RUN} {QUICK}",
            tmp_path,
        )

        def has_ended():
            return not shell("squeue --noheader").strip()

        wait_until(
            lambda: has_ended() or len(project.query("SELECT id FROM run WHERE steps > 0")) > 1
        )
        assert not has_ended(), (tmp_path / "slurm-1.out").read_text()
        (tmp_path / "model.py").write_text("an edit while the job waits")
        minutes = int(shell("squeue --noheader --format %M").partition(":")[0]) + 3
        shell(f"scontrol update JobId=1 TimeLimit={minutes}")
        wait_until(has_ended, 600)
        job = shell("scontrol show job 1").split()
    assert {"JobState=COMPLETED", "Restarts=1"} <= set(job), (tmp_path / "slurm-1.out").read_text()
    runs = project.summary()["runs"]
    assert sum(bool(run["resumed_from_step"]) for run in runs) >= 2
    for run in runs:
        numbers = random.Random(run["details"]["seed"])
        assert run["metrics"]["x"] == pytest.approx(sum(numbers.random() for _ in range(STEPS)))

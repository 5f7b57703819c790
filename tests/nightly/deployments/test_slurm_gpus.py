"""Runs in a job of a real SLURM get only the job's GPUs. Two device files stand for those of a node."""

import pytest

import quorumlab
from tests.support.hosts import slurm as site
from tests.support.hosts.slurm import QUICK, slurm

__all__ = ["slurm"]
pytestmark = pytest.mark.timeout(1800)
MODEL = """
import os, time

def simulate(seed=0):
    began = time.time()
    time.sleep(1)
    return {"device": int(os.environ["CUDA_VISIBLE_DEVICES"]), "began": began, "ended": time.time()}
"""
RUN = f"run --model model.py:simulate {QUICK} check_seed=false resources.gpus=1 executor=slurm"


@pytest.fixture(autouse=True)
def _two_gpus_on_each_node(tmp_path, monkeypatch):
    settings = site.SETTINGS.replace("CPUs=4", "CPUs=4 Gres=gpu:2")
    monkeypatch.setattr(site, "SETTINGS", f"GresTypes=gpu\n{settings}")
    (tmp_path / "gres.conf").write_text("Name=gpu File=/dev/full\nName=gpu File=/dev/zero\n")


def test_runs_take_turns_on_the_gpu_of_their_job(slurm):
    (slurm.project / "model.py").write_text(MODEL)
    job = slurm.submit(f"{RUN} experiment.name=none executor.sbatch=-c2")
    slurm.expect_end(job, "FAILED")
    assert "--gpus-per-node" in slurm.output(job)
    slurm.login("sbatch --nodelist=n1 --gres=gpu:1 --wrap='sleep 1800'")  # it takes device 0
    for name, options in (("one", "--nodelist=n1"), ("two", "--nodelist=n1,node2 --nodes=2")):
        sbatch = f"executor.sbatch='{options} -c2 --gpus-per-node=1'"
        slurm.expect_end(slurm.submit(f"{RUN} experiment.name={name} fresh=true {sbatch}"))
    one, two = (
        quorumlab.load(name, workspace=slurm.project / "workspace").runs for name in ("one", "two")
    )
    assert set(one.device) == {1}
    assert set(two.device) <= {0, 1}  # that of n1 is 1, and that of node2 is 0
    for runs in (one, *(runs for _, runs in two.groupby("device"))):
        ordered = runs.sort_values("began")
        assert (ordered.began.to_numpy()[1:] >= ordered.ended.to_numpy()[:-1]).all()

"""Arrays of small jobs under a real SLURM, whose arrays have at most four jobs."""

import re

import pytest

from tests.support.docs.pages import ROOT
from tests.support.hosts.herd import Herd
from tests.support.hosts.network import wait_until
from tests.support.hosts.slurm import NODES, QUICK, slurm

__all__ = ["slurm"]
pytestmark = pytest.mark.timeout(1800)
SLEEPER = """
import os, time

def simulate(seed=0):
    while os.system("test -e ~/quick"):
        time.sleep(0.5)
    return {"y": seed}
"""
SLEEPING = f"run --model model.py:simulate {QUICK} check_seed=false experiment.name=nap"


def small_jobs(slurm, state):
    return [job for job, now in slurm.queue().items() if "_" in job and now == state]


def output_of(slurm, small_job):
    files = slurm.project.glob(f"workspace/jobs/*/ray/job-{small_job}.out")
    return "".join(file.read_text() for file in files)


def expect_nothing_left(slurm):
    wait_until(lambda: not slurm.queue())
    assert not any(map(slurm.processes_of_the_user, NODES))


def test_sweep_equals_a_local_run_although_jobs_come_and_go(slurm):
    def n_executing():
        return int(re.search(r"(\d+) executing|$", slurm.login("quorumlab status"))[1] or 0)

    herd = Herd(slurm, 3000, every=20)
    study = f"-m {herd.arguments} {QUICK} parameters.need=1,2 experiment.replicates=4"
    slurm.set_node("node3", "DRAIN")  # the other nodes have memory for the driver and five jobs
    job = slurm.submit(
        f"run {study} experiment.name=herd executor=slurm executor.jobs=6 executor.sbatch=--time=60"
    )
    slurm.wait(job, lambda: n_executing() == 6)
    assert "small jobs: 5 working, 1 waiting" in slurm.login("quorumlab status")
    cancelled, limited, *_ = small_jobs(slurm, "RUNNING")
    slurm.set_node("node3", "RESUME")
    slurm.wait(job, lambda: 30 in herd.steps("node3"))

    port = re.search(r"--gcs_server_port=(\d+)", slurm.run("n1", "pgrep -af gcs_server"))[1]
    stranger = f"quorumlab ray start --address=n1:{port} --num-cpus=1"
    for token in ("", "RAY_AUTH_TOKEN=guess"):
        refusal = slurm.login(f"RAY_TMPDIR=/tmp/other {token} {stranger}", code=1)
        assert "Ray refuses the token" in refusal, refusal

    slurm.login(f"scancel {cancelled}")
    slurm.login(f"scontrol update JobId={limited} TimeLimit=1")
    slurm.wait(job, lambda: slurm.output(job).count("resume from their checkpoints") >= 1)
    slurm.wait(job, lambda: "queues itself again" in output_of(slurm, limited))
    herd.hurry()
    slurm.expect_end(job)
    expect_nothing_left(slurm)
    files = herd.expect_as_by_hand("herd")
    assert len(files) == 8
    repeated = [herd.repeated(file) for file in files]
    assert sum(len(processes) > 1 for processes in repeated) >= 2
    assert max(map(max, repeated)) <= 20 + 3 + 5, "an interval, a checkpoint's check, and its way"
    assert "has left the Ray cluster" not in slurm.output(job)


@pytest.mark.parametrize("submitter", ["quorumlab", "user"])
def test_small_jobs_get_the_account_and_the_partition_of_the_driver(slurm, submitter):
    (slurm.project / "model.py").write_text(SLEEPER)
    slurm.login("scontrol create PartitionName=short Nodes=ALL", user=0)
    driver = "--account=flood -p short --mem=3G"
    array = "experiment.replicates=4 executor.jobs=1 executor.array_sbatch=--mem-per-cpu=2G"
    if submitter == "quorumlab":
        job = slurm.submit(f"{SLEEPING} executor=slurm executor.sbatch='{driver}' {array}")
    else:
        study = f"nap --model model.py:simulate {QUICK} check_seed=false {array}"
        script = ROOT / "deployments/ray/quorumlab.sbatch"
        job = slurm.login(f"sbatch --parsable {driver} {script} {study}").strip()
    slurm.wait(job, lambda: small_jobs(slurm, "RUNNING"))
    facts = slurm.facts(small_jobs(slurm, "RUNNING")[0])
    assert (facts["Account"], facts["Partition"], facts["MinMemoryCPU"]) == ("flood", "short", "2G")
    slurm.login(f"scancel {job}")
    expect_nothing_left(slurm)


def test_small_jobs_that_no_node_can_hold_get_a_warning_with_advice_that_works(slurm):
    (slurm.project / "model.py").write_text(SLEEPER)
    command = f"quorumlab {SLEEPING} executor=slurm executor.jobs=2 executor.sbatch=--hold"
    said = " ".join(slurm.login(f"{command} executor.array_sbatch=-c64").split())
    assert "more than any node has" in said
    assert re.search(r"idle +4 ", slurm.login(re.search(r"sinfo --\S+ --\w+", said)[0]))
    slurm.login("scancel --me")
    assert "any node" not in slurm.login(f"{command} executor.array_sbatch=-c4")


def test_idle_jobs_leave_while_the_last_run_goes_on(slurm):
    (slurm.project / "model.py").write_text(SLEEPER)
    command = f"{SLEEPING} experiment.replicates=1 executor=slurm executor.jobs=2"
    refusal = slurm.login(f"quorumlab {command} executor.array_sbatch=-pnone", code=2)
    assert ("Invalid partition" in refusal, slurm.queue()) == (True, {})
    for node in NODES:
        slurm.set_node(node, "DRAIN")
    job = slurm.submit(command)
    slurm.set_node("n1", "RESUME")
    slurm.wait(job, lambda: small_jobs(slurm, "RUNNING"))
    first = small_jobs(slurm, "RUNNING")[0]
    slurm.wait(
        job, lambda: len(slurm.queue()) <= 2 and "1 executing" in slurm.login("quorumlab status")
    )
    array = first.partition("_")[0]
    assert "no work is left" in output_of(slurm, f"{array}_*")
    (slurm.folder / "home/quick").touch()
    slurm.expect_end(job)
    expect_nothing_left(slurm)


def test_small_jobs_follow_a_restart_of_the_driver_and_end_when_it_is_killed(slurm):
    (slurm.project / "model.py").write_text(SLEEPER)
    slurm.set_node("node2", "DRAIN")
    slurm.set_node("node3", "DRAIN")
    job = slurm.submit(f"{SLEEPING} experiment.replicates=9 executor=slurm executor.jobs=5")
    slurm.wait(job, lambda: "3 executing" in slurm.login("quorumlab status"))
    before = {each for each in slurm.queue() if "_" in each}
    assert len(before) == 5
    slurm.login(f"scontrol requeue {job}")
    slurm.wait(job, lambda: set(small_jobs(slurm, "RUNNING")) - before)
    assert not before & slurm.queue().keys()
    slurm.wait(job, lambda: "3 executing" in slurm.login("quorumlab status"))
    working = small_jobs(slurm, "RUNNING")[0]
    slurm.run("n1", "pkill -KILL --oldest --full 'cli[.]main job'")
    expect_nothing_left(slurm)
    assert "the driver is gone" in output_of(slurm, working)

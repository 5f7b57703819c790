"""Jobs of a real SLURM, with time limits and faults."""

import json
import re

import pytest

import quorumlab
from tests.support.docs.pages import ROOT
from tests.support.hosts.herd import Herd
from tests.support.hosts.network import wait_until
from tests.support.hosts.slurm import NODES, QUICK, slurm

__all__ = ["slurm"]
pytestmark = pytest.mark.timeout(1800)
FUNCTION = """
import time

def simulate(x=0.0, seconds=0, seed=0):
    time.sleep(seconds)
    return {"y": (x - 1) ** 2}
"""
CALL = """
import sys
import quorumlab

words = "executor=slurm", "executor.sbatch=--hold", *sys.argv[1:]
print(set(quorumlab.run(*words, model="model.py:simulate", parameters={"x": 3}, name="call").runs.y))
"""
MODEL = f"--model model.py:simulate {QUICK}"
ENDLESS = f"{MODEL} parameters.seconds=3000 experiment.replicates=1"


@pytest.fixture(autouse=True)
def _model(slurm):
    (slurm.project / "model.py").write_text(FUNCTION)


def test_sweep_survives_a_cut_link_two_time_limits_and_a_killed_node(slurm):
    def advance(host):
        n_steps = len(herd.steps(host))
        slurm.wait(job, lambda: len(herd.steps(host)) > n_steps + 55)

    def says(text, times=1):
        slurm.wait(job, lambda: slurm.output(job).count(text) >= times)

    herd = Herd(slurm, 2400, every=40)
    study = f"-m {herd.arguments} parameters.need=1,2 experiment.replicates=1 experiment.name=herd"
    job = slurm.submit(f"run {study} executor=slurm executor.sbatch='--nodes=2 --time=6'")
    advance("node2")
    slurm.cut_link("node2")
    says("node2 has left")
    slurm.restore_link("node2")
    advance("node2")
    says("queues itself again")
    advance("node2")
    slurm.kill("node2")
    slurm.set_node("node2", "DOWN")
    says("node2 has left", 2)
    advance("n1")
    says("queues itself again", 2)
    herd.hurry()
    slurm.expect_end(job)
    for file in herd.expect_as_by_hand("herd"):
        print(file, repeated := herd.repeated(file))
        assert max(repeated) <= 40 + 3 + 5, "an interval, the check of a checkpoint, and its way"
    assert not any(map(slurm.processes_of_the_user, ["n1", "node3"]))


def test_studies_queue_behind_a_job_and_get_the_workspace_when_it_is_killed(slurm):
    (slurm.project / "call.py").write_text(CALL)
    caller = slurm.start("login", f"python call.py {QUICK}")
    wait_until(lambda: slurm.login("squeue --noheader"))
    first = slurm.submit(
        command := f"run {ENDLESS} executor=slurm experiment.name=long executor.sbatch=-Jmine"
    )
    assert slurm.facts(first)["JobState"] == "PENDING"
    slurm.login("scontrol release 1")
    assert caller.communicate()[0].endswith("{4.0}\n")
    slurm.wait(first, lambda: "simulating" in slurm.output(first))
    assert slurm.submit(command) == first
    assert "call: finished" in slurm.login("quorumlab status call")
    assert "Wait for that job" in slurm.login(
        f"quorumlab run {MODEL} executor=slurm fresh=true", code=2
    )
    assert "in use on n1" in slurm.login(f"quorumlab run {MODEL}", code=2)
    refusal = slurm.login(f"quorumlab run {MODEL} executor=slurm executor.sbatch=-pnone", code=2)
    assert "Invalid partition" in refusal
    (slurm.project / "seen.csv").write_text("y,sd\n4,0.5\n")
    factors = "factors='{parameters.x: {low: 1, high: 5}}'"
    studies = {
        "best": f"optimise optimise.{factors} optimise.metric=y:higher optimise.trials=8",
        "fit": f"calibrate calibrate.{factors} calibrate.data=seen.csv calibrate.runs=200",
    }
    jobs = [
        slurm.submit(f"{study} {MODEL} experiment.name={name} executor=slurm executor.sbatch=-xn1")
        for name, study in studies.items()
    ]
    assert "with other settings or files" in slurm.login(f"quorumlab {command}", code=2)
    jobs.append(slurm.submit("resume call experiment.replicates=6 executor.sbatch=-c1"))
    assert "is pending (Dependency)" in slurm.login("quorumlab status fit")
    (slurm.project / "seen.csv").unlink()
    slurm.run("n1", "pkill -KILL --oldest --full 'cli[.]main job'")
    for job in jobs:
        slurm.expect_end(job)
    best, fit = (quorumlab.load(name, workspace=slurm.project / "workspace") for name in studies)
    assert len(best.trials) == 8
    assert fit.posterior["parameters.x"].median() == pytest.approx(3, abs=0.3)
    assert "to continue: quorumlab resume long" in slurm.login("quorumlab status")
    assert not any(map(slurm.processes_of_the_user, NODES))


def test_cancelled_job_is_resumed_and_extended(slurm):
    job = slurm.submit(f"run {MODEL} experiment.name=a executor=slurm executor.sbatch=--hold")
    slurm.login(re.search(r"scancel \d+", slurm.login("quorumlab clean a --yes", code=2))[0])
    slurm.expect_end(job, "CANCELLED")
    slurm.expect_end(slurm.submit("resume a executor.sbatch=-c2"))
    slurm.login(f"scancel {slurm.submit('resume a experiment.replicates=99 executor.sbatch=-H')}")
    slurm.expect_end(job := slurm.submit("resume a experiment.replicates=7"))
    assert "7 of 7 runs finished" in slurm.output(job)
    assert "8 of 8" in slurm.login("quorumlab resume a experiment.replicates=8 executor=auto")


def test_script_of_earlier_releases_goes_on_only_while_it_stores_something(slurm):
    words = (
        f"both -m {MODEL} parameters.seconds=0,3000 executor.address=auto experiment.replicates=1"
    )
    job = slurm.login(
        f"sbatch --parsable -c2 {ROOT}/deployments/ray/quorumlab.sbatch {words}"
    ).strip()
    slurm.wait(job, lambda: "50 % of the" in slurm.output(job))
    (slurm.project / "model.py").write_text("an edit")
    slurm.login(f"scancel --full --signal=USR1 {job}")  # to all of its processes
    slurm.wait(job, lambda: slurm.output(job).count("simulating") == 2)
    slurm.warn_of_the_limit(job)
    slurm.expect_end(job, "FAILED")
    assert "needs more time, or checkpoints" in slurm.login("quorumlab status both")
    assert not any(map(slurm.processes_of_the_user, NODES))


def test_failed_start_of_ray_is_tried_again_and_its_logs_are_kept(slurm):
    fault = (
        "import os, sys\nif '--head' in sys.orig_argv: print('no head', flush=True); os._exit(1)"
    )
    (slurm.folder / "sitecustomize.py").write_text(fault)
    slurm.environment["PYTHONPATH"] = str(slurm.folder)
    job = slurm.submit(f"run {MODEL} experiment.name=a executor=slurm executor.sbatch=--ntasks=8")
    slurm.expect_end(job, "FAILED")
    assert slurm.output(job).count("Ray has failed to start on n1") == 3
    assert [file.read_text() for file in slurm.project.rglob("n1.log")] == ["no head\n"]
    slurm.expect_end(slurm.submit("resume a executor.sbatch=--nodes=1"))


def test_flow_waits_for_its_job_and_cancels_it(slurm):
    def start(job, parameters):
        printed = slurm.login(
            f"prefect deployment run model/simulate --params '{json.dumps(parameters)}'"
        )
        wait_until(lambda: "simulating" in slurm.output(job))
        return re.search(r"UUID: (\S+)", printed)[1]

    slurm.login("quorumlab init --model model.py:simulate")
    slurm.login(
        "QUORUMLAB_OVERRIDES='executor=slurm executor.sbatch=-c2 output.plots=false' quorumlab up"
    )
    slurm.environment |= {
        "PREFECT_API_URL": "http://127.0.0.1:4200/api",
        "PREFECT_API_AUTH_STRING": (slurm.project / "workspace/prefect.password")
        .read_text()
        .strip(),
        "DO_NOT_TRACK": "true",
    }
    flow = start(1, {"x": [1.0, 2.0, 3.0], "name": "form"})
    assert "successfully" in slurm.login(f"prefect flow-run watch {flow}")
    log = slurm.login(f"prefect flow-run logs {flow}")
    assert "SLURM job 1 is running" in log
    assert "y rises with x" in log
    summary = json.loads((slurm.project / "workspace/experiments/form/summary.json").read_text())
    assert all(run["mlflow_run_id"] for run in summary["runs"])
    slurm.login(f"prefect flow-run cancel {start(2, {'seconds': 3000})}")
    slurm.expect_end(2, "CANCELLED")
    assert not any(map(slurm.processes_of_the_user, NODES))


def test_job_is_queued_again_if_its_first_node_dies(slurm):
    herd = Herd(slurm, 400)
    job = slurm.submit(
        f"run {herd.arguments} {QUICK} experiment.name=herd experiment.replicates=1 executor=slurm"
    )
    slurm.wait(job, lambda: 25 in herd.steps("n1"))
    slurm.kill("n1")
    herd.hurry()
    slurm.set_node("n1", "DOWN")
    slurm.expect_end(job)
    (file,) = herd.expect_as_by_hand("herd")
    assert max(herd.repeated(file)) <= 10 + 3


def test_job_that_was_killed_for_its_memory_goes_on_with_the_advice(slurm):
    greedy = "import time\ndef simulate(seed):\n    held = b'x' * 2**30\n    time.sleep(8)\n    return {'x': 1}"
    (slurm.project / "greedy.py").write_text(greedy)
    study = f"--model greedy.py:simulate {QUICK} experiment.replicates=1 check_seed=false"
    job = slurm.submit(
        f"run {study} experiment.name=big executor=slurm executor.sbatch='-t 9 --mem 900'"
    )
    slurm.wait_until_forgotten(job)
    assert "this job has only 900 MB" in slurm.output(job)
    assert "xceeded job memory limit" in slurm.output(job)
    status = slurm.login("quorumlab status big")
    assert f"read slurm-{job}.out, or run sacct -j {job}" in status
    advice = re.search(r"such as 16G: (.*)", status)[1].replace("SIZE", "3G")
    slurm.expect_end(slurm.submit(f"resume big {advice}"))


def test_job_with_all_defaults_gets_enough_memory_and_the_variables_of_its_command(slurm):
    model = "import os\ndef simulate(seed):\n    return {'x': int(os.environ['LOADED'])}"
    (slurm.project / "loaded.py").write_text(model)
    said = slurm.login(
        "LOADED=7 SBATCH_EXPORT=NONE quorumlab run --model loaded.py:simulate experiment.name=all "
        "executor=slurm executor.sbatch=--quiet"
    )
    slurm.expect_end(re.search(r"SLURM job (\d+)", said)[1])
    assert set(quorumlab.load("all", workspace=slurm.project / "workspace").runs["x"]) == {7}


def test_job_on_two_nodes_is_submitted_from_inside_a_job_and_after_one_of_two_others(slurm):
    first, held = (slurm.login(f"sbatch --parsable {o} --wrap true").strip() for o in ("", "-H"))
    options = f"--nodes=2 -c2 --mem-per-cpu=2G --dependency=afterany:{held}?afterany:{first}"
    command = (
        f"quorumlab run {MODEL} experiment.name=inner executor=slurm executor.sbatch='{options}'"
    )
    said = slurm.login(f"srun --mem=1500 {command}")
    slurm.expect_end(re.search(r"SLURM job (\d+)", said)[1])

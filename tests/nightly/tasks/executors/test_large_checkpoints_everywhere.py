"""Checkpoints that exceed Ray's object store: under each executor, and with kills."""

import pytest

from tests.support.commands.program import Program
from tests.support.own_models.large_states import FIELD, field_by_hand, peak_mb
from tests.support.services.ray_cluster import ray_cluster

MB = 200
RUN = (
    "run", "--model", "m.py:Field", f"parameters.mb={MB}", "check_seed=false", "orchestrator=none",
    "tracking=off", "output.plots=false", "validation=off",
)  # fmt: skip
SAVING = (*RUN, "experiment.name=a", "checkpoint.every=4")
ONE = "experiment.replicates=1"


@pytest.fixture
def program(tmp_path):
    for name in ("project", "tmp"):
        (tmp_path / name).mkdir()
    (tmp_path / "project/m.py").write_text(FIELD)
    made = Program(tmp_path / "project", {"TMPDIR": str(tmp_path / "tmp")})
    yield made
    made.stop_all()
    made.run("clean", "a", "--yes")
    assert not [each for each in tmp_path.rglob("*") if each.lstat().st_size > 10**7]


def expect_resumed(program, first, steps):
    for run in program.summary()["runs"]:
        assert (run["resumed_from_step"], run["metrics"]["x"]) == (first, field_by_hand(steps, MB))


@pytest.mark.parametrize("executor", ["inline", "processes"])
def test_saving_proving_and_resuming_take_one_further_copy(program, executor):
    more = (ONE, f"executor={executor}")
    plain = ("checkpoints=false", "simulation.steps=12", "workspace=../plain")
    without = peak_mb(program.start(*RUN, *more, *plain))
    for steps in (8, 12):
        peak = peak_mb(program.start(*SAVING, *more, f"simulation.steps={steps}"))
        assert peak < without + MB + 130  # the fresh interpreter of the proof
    expect_resumed(program, 8, 12)


def test_run_resumes_on_a_local_ray(program):
    for steps in (4, 8):
        done = program.run(*SAVING, ONE, "executor=ray_local", f"simulation.steps={steps}")
        assert done.returncode == 0, done.stderr
    expect_resumed(program, 4, 8)


@pytest.mark.timeout(900)
def test_runs_resume_on_a_node_that_cannot_see_the_workspace(program):
    with ray_cluster() as cluster:
        cluster.add_node(program.folder)
        program.environment |= cluster.environment | {"RAY_ADDRESS": cluster.address}
        for steps in (4, 8):
            more = (
                "executor=ray_cluster",
                "experiment.replicates=3",
                "fixed_seeds=keep",
                f"simulation.steps={steps}",
            )
            done = program.run(*SAVING, *more)
            assert done.returncode == 0, done.stderr
    expect_resumed(program, 4, 8)


def test_kill_leaves_the_earlier_checkpoint(program):
    program.kill_at("checkpoint.rename", 2, *SAVING, ONE, "executor=inline", "simulation.steps=12")
    assert any(program.workspace.glob("checkpoints/.*-00000008-*"))
    assert program.run("resume", "a").returncode == 0
    expect_resumed(program, 4, 12)
    assert len(list(program.workspace.glob("checkpoints/*"))) == 2

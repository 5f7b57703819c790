"""One experiment as a user runs it: killed in the middle, resumed, verified."""

from __future__ import annotations

from pathlib import Path

from tests.support.commands.inline import call, own_environment
from tests.support.commands.program import Program

EXPERIMENT = [
    *("run", "experiment.name=smoke", "experiment.replicates=3", "simulation.steps=300"),
    *("simulation.nodes=20", "orchestrator=none", "tracking=off", "output.plots=false"),
]


def test_a_killed_experiment_resumes_and_ends_as_if_undisturbed(tmp_path: Path) -> None:
    undisturbed = Program(tmp_path / "undisturbed")
    killed = Program(tmp_path / "killed", is_cold=True)
    for program in (undisturbed, killed):
        program.folder.mkdir()
    try:
        with own_environment():
            here = "executor=inline", "validation=off", f"workspace={undisturbed.workspace}"
            assert call(*EXPERIMENT, *here).code == 0

        killed.kill_at("commit.after", 4, *EXPERIMENT, "executor=processes", "executor.num_cpus=1")
        assert killed.run("resume", "smoke").returncode == 0
        with own_environment():
            verified = call("verify", "smoke", "--workspace", str(killed.workspace))
        assert verified.code == 0, verified.err
    finally:
        killed.stop_all()

    runs = killed.summary()["runs"]
    # The kill has left four segments of 50 steps, and none of them is simulated again.
    assert sum(run["resumed_from_step"] for run in runs) == 4 * 50
    assert sum(run["steps_executed"] for run in runs) == 3 * 300 - 4 * 50
    assert [run["ledger_head"] for run in runs] == [
        run["ledger_head"] for run in undisturbed.summary()["runs"]
    ]

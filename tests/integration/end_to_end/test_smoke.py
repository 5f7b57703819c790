"""One experiment as a user runs it: killed in the middle, resumed, verified."""

from __future__ import annotations

from pathlib import Path

from tests.support.commands.program import Program, kill_everything

EXPERIMENT = [
    *("run", "experiment.name=smoke", "experiment.replicates=3", "simulation.steps=300"),
    *("simulation.nodes=20", "orchestrator=none", "tracking=off", "output.plots=false"),
]


def test_a_killed_experiment_resumes_and_ends_as_if_undisturbed(tmp_path: Path) -> None:
    undisturbed = Program(tmp_path / "undisturbed", is_cold=True)
    killed = Program(tmp_path / "killed", is_cold=True)
    for program in (undisturbed, killed):
        program.folder.mkdir()
    try:
        done = undisturbed.run(*EXPERIMENT, "executor=inline", "validation=off")
        assert done.returncode == 0, done.stderr

        command = killed.start(*EXPERIMENT, "executor=processes", "executor.num_cpus=1")
        killed.wait_for(command, lambda: killed.query("SELECT count(*) FROM block") > [(50,)])
        kill_everything(command)
        assert killed.run("resume", "smoke").returncode == 0
        verified = killed.run("verify", "smoke")
        assert verified.returncode == 0, verified.stderr
    finally:
        undisturbed.stop_all()
        killed.stop_all()

    runs = killed.summary()["runs"]
    assert any(run["resumed_from_step"] for run in runs)
    assert [run["ledger_head"] for run in runs] == [
        run["ledger_head"] for run in undisturbed.summary()["runs"]
    ]

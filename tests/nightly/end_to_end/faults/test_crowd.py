"""Many experiments at once, other code, another configuration."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.support.commands.program import Program
from tests.support.faults.experiment import STEPS, command, expected_heads, heads
from tests.support.services.deployments import ROOT

PLAIN = ("orchestrator=none", "output.plots=false", "executor=inline")
N_EXPERIMENTS = 8


def test_many_experiments_at_once_share_a_workspace(tmp_path: Path) -> None:
    """No error, and no row lost."""
    program = Program(tmp_path)
    overrides = [
        (f"experiment.name=crowd-{seed}", f"experiment.seed={seed}")
        for seed in range(N_EXPERIMENTS)
    ]
    try:
        processes = [program.start(*command(program, *PLAIN, *mine)) for mine in overrides]
        for process in processes:
            output, errors = process.communicate(timeout=1_000)
            assert process.returncode == 0, output + errors
            # Alerts about the crowded machine are right.
            warnings = " ".join(output.split()).split("warning")[1:]
            assert all("(severity:" in warning for warning in warnings), output
    finally:
        program.stop_all()
    expected = {key: head for mine in overrides for key, head in expected_heads(*mine).items()}
    assert heads(program) == expected
    n_blocks = program.query("SELECT count(*) FROM block GROUP BY run")
    assert n_blocks == [(STEPS,)] * len(expected)
    assert program.run("verify").returncode == 0


def test_other_code_starts_over(tmp_path: Path) -> None:
    """Docstrings of the model may change. No run of other code is reused."""
    code = tmp_path / "code"
    shutil.copytree(ROOT / "deployments" / "package", code)  # with the content of its links
    program = Program(tmp_path, {"PYTHONPATH": str(code)})
    plain = command(program, *PLAIN)
    assert program.run(*plain).returncode == 0
    metrics = code / "quorumlab" / "sim_core" / "built_in" / "engine" / "metrics.py"
    metrics.write_text(metrics.read_text().replace('"""', '"""Changed. ', 1))
    again = program.run(*plain)
    assert again.returncode == 0, again.stderr
    assert program.summary()["counts"]["reused"] == 2
    metrics.write_text(metrics.read_text() + "\nUNUSED = 1\n")
    assert program.run("resume", "matrix").returncode == 0
    assert program.query("SELECT count(*) FROM run") == [(2,)], "a finished one is only reported"
    anew = program.run(*plain)
    assert anew.returncode == 0, anew.stderr
    assert "the code that simulates matrix has changed" in anew.stdout
    assert "2 of 2 runs finished (0 reused)" in anew.stdout
    assert program.query("SELECT count(*) FROM experiment") == [(2,)]
    assert program.query("SELECT count(*) FROM run") == [(4,)]

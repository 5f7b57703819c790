"""A small experiment of the real program, the faults that it meets, and what it leaves behind."""

from __future__ import annotations

import hashlib
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.ledger.tables import BLOCKS
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.simulate import simulate
from tests.support.commands.program import Program

STEPS = 60
OVERRIDES = (
    "experiment.name=matrix",
    "experiment.replicates=2",
    "simulation.nodes=12",
    "simulation.flows_per_node=12",
    f"simulation.steps={STEPS}",
    "adversary=poisoner",
    "executor=processes",
    "executor.num_cpus=1",
    "ledger.detail=votes",
    "checkpoint.every=10",
    "ledger.segments_at_once=1",  # one transaction per segment
)
TABLES = [table.name for table in (*ENTRY_TABLES.values(), BLOCKS)]
COLUMNS = dict.fromkeys(TABLES, "*") | {
    "summary": "run, horizon, head, metrics, validated, details"
}
CLOCK_AND_RESOURCES = ("wall_seconds", "cpu_seconds", "peak_rss_mb", "steps_per_minute", "system/")


def command(program: Program, *overrides: str) -> list[str]:
    """Return the command of the experiment, on the database that the program's environment names."""
    kind = "postgresql" if "QUORUMLAB_LEDGER_URL" in program.environment else "sqlite"
    return ["run", *OVERRIDES, f"ledger={kind}", *overrides]


def start_with(program: Program, faults: str, *overrides: str) -> subprocess.Popen[str]:
    """Start the experiment with faults, as `tests.support.faults.fault_points` describes them."""
    program.environment["QUORUMLAB_FAULT"] = faults
    try:
        return program.start(*command(program, *overrides))
    finally:
        del program.environment["QUORUMLAB_FAULT"]


def end_with(program: Program, faults: str, *overrides: str) -> tuple[int, str]:
    """Run the experiment with faults; return its exit code and its errors."""
    process = start_with(program, faults, *overrides)
    _, errors = process.communicate(timeout=1_000)
    return process.returncode, errors


def expected_heads(*overrides: str) -> dict[str, str]:
    """Return the ledger head of each run, simulated in this process."""
    config, points = compose_experiment([*OVERRIDES, *overrides])
    heads = {}
    for run in plan_runs(config, points).runs:
        *_, last = simulate(run.spec)
        heads[run.spec.run_key] = last.head.hex()
    return heads


def heads(program: Program) -> dict[str, str]:
    """Return the ledger head of each run in the ledger."""
    return dict(program.query("SELECT run_key, head FROM run JOIN experimentrun ON id = run"))


def end_of(program: Program, mlflow: Path | None = None) -> dict[str, Any]:
    """Return what the experiment has left behind, without figures of clock and resources.

    Args:
        program: The program that ran it.
        mlflow: MLflow's database, if it is not the workspace's own.
    """
    keys = dict(program.query("SELECT id, run_key FROM run"))
    rows = {
        table: sorted(
            (keys[run], *row) for run, *row in program.query(f"SELECT {columns} FROM {table}")
        )
        for table, columns in COLUMNS.items()
    }
    return {
        "heads": heads(program),
        "states": sorted(program.query("SELECT run_key, state FROM run")),
        "experiment": program.query("SELECT name, state FROM experiment"),
        "validation": program.summary()["validation"],
        "mlflow": published(mlflow or program.workspace / "mlflow.db"),
        **rows,
    }


def published(database: Path) -> dict[str, Any]:
    """Return status, parameters and metric histories of MLflow's runs, by name."""
    found: dict[str, Any] = {}
    with closing(sqlite3.connect(database)) as store:
        runs = "SELECT run_uuid, name, status FROM runs WHERE lifecycle_stage = 'active'"
        for uuid, name, status in store.execute(runs).fetchall():
            assert name not in found, f"MLflow has two runs {name}"
            params = store.execute(
                "SELECT key, value FROM params WHERE run_uuid = ? AND key != 'started'", (uuid,)
            )
            metrics = store.execute(
                "SELECT key, step, timestamp, value, is_nan FROM metrics WHERE run_uuid = ?",
                (uuid,),
            )
            by_the_clock = (*CLOCK_AND_RESOURCES, "live/", "Outcome/")
            rows = [row for row in metrics if not row[0].startswith(by_the_clock)]
            # The first result has a curve if it was watched, but must end at the same value.
            last = (
                "SELECT key, value FROM latest_metrics WHERE run_uuid = ? "
                "AND key GLOB 'Outcome/*' ORDER BY key"
            )
            start = min((row[2] for row in rows), default=0)
            history = sorted((key, step, at - start, *rest) for key, step, at, *rest in rows)
            found[name] = (status, sorted(params), history, store.execute(last, (uuid,)).fetchall())
    return found


def resume(program: Program, undisturbed: dict[str, Any]) -> None:
    """Repeat the command, and check that the experiment ends like one without faults."""
    again = program.run(*command(program))
    assert again.returncode == 0, again.stdout + again.stderr
    assert_undisturbed(program, undisturbed)


def assert_undisturbed(
    program: Program, undisturbed: dict[str, Any], mlflow: Path | None = None
) -> None:
    """Check that the experiment ended like one without faults, and that its ledger verifies."""
    found = end_of(program, mlflow)
    for part, expected in undisturbed.items():
        assert found[part] == expected, f"{part}: {found[part]!r:.500}"
    assert unknown_checkpoints(program) == set()
    verified = program.run("verify")
    assert verified.returncode == 0, verified.stdout + verified.stderr


def unknown_checkpoints(program: Program) -> set[str]:
    """Return checkpoint files that the ledger does not name."""
    known = {name for (name,) in program.query("SELECT name FROM checkpointfile")}
    return {path.name for path in (program.workspace / "checkpoints").iterdir()} - known


def assert_nothing_torn(program: Program) -> None:
    """Check that all checkpoints are complete, and that the ledger's have their checksums."""
    folder = program.workspace / "checkpoints"
    columns = "name, first_byte, n_bytes, sha256"
    for name, start, n_bytes, checksum in program.query(f"SELECT {columns} FROM checkpointfile"):
        content = (folder / name).read_bytes()[start : start + n_bytes]
        assert hashlib.sha256(content).hexdigest() == checksum

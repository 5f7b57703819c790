"""What a side process draws, writes and publishes is what the driver would, and it leaves nothing behind."""

from __future__ import annotations

import shutil
from contextlib import suppress
from pathlib import Path

import pandas as pd
import psutil
import pytest

from quorumlab.flows.config.compose import compose_experiment
from quorumlab.flows.experiment import run_experiment
from quorumlab.sim_core import fault_points
from quorumlab.sim_core.analysis import steps_file
from quorumlab.sim_core.ledger import verify
from quorumlab.tasks import publish
from quorumlab.tasks.side_process import DRAWING
from tests.integration.tasks.test_tracking import content, run
from tests.unit.tasks.test_report import GRID, make_subject, pictures_of


def command_of(process: psutil.Process) -> list[str]:
    """Return the command line of a live process, which is empty for a moment after its start."""
    with suppress(psutil.NoSuchProcess):
        while process.status() != psutil.STATUS_ZOMBIE:
            if words := process.cmdline():
                return words
    return []


def running(module: str) -> list[psutil.Process]:
    children = psutil.Process().children()
    return [child for child in children if f"quorumlab.tasks.{module}" in command_of(child)]


def saved_charts(folder: Path) -> tuple[dict[str, bytes], set[bool]]:
    """Return the files of some charts, and whether each came with its bitmap."""
    pictures = [each for part in pictures_of(make_subject(GRID)).values() for each in part]
    files = {file.name: file.read_bytes() for each in pictures for file in each.save(folder)}
    return files, {each.png is not None for each in pictures}


@pytest.mark.parametrize("is_killed", [False, True])
def test_charts_are_the_same_whoever_draws_them(tmp_path: Path, is_killed: bool) -> None:
    DRAWING.close()
    expected, _ = saved_charts(tmp_path)
    DRAWING.start()
    (process,) = running("charts.drawing")
    if is_killed:
        process.kill()
    assert saved_charts(tmp_path) == (expected, {not is_killed})
    assert not running("charts.drawing")


def share_publication(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(publish, "MIN_SHARED", 2)
    monkeypatch.setattr(publish, "has_second_core", lambda _: True)


def test_shared_publication_equals_that_of_the_driver(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    places: list[str] = []
    share_publication(monkeypatch)
    monkeypatch.setattr(fault_points, "actions", [places.append])
    run(folder, "simulation.nodes=6,7")
    assert places.count("publish.created") == 2  # the side process got three of five
    assert not running("mlflow_creation")
    shared = content(folder)
    for path in folder.glob("mlflow.db*"):
        path.unlink()
    shutil.rmtree(folder / "mlartifacts")
    shutil.rmtree(folder / "experiments")
    run(folder, "simulation.nodes=6,7")
    assert places.count("publish.created") == 2 + 5
    assert content(folder) == shared


def test_next_command_publishes_what_a_killed_side_process_left(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def kill(place: str) -> None:
        if place == "publish.begin":
            for process in running("mlflow_creation"):
                process.kill()

    share_publication(monkeypatch)
    monkeypatch.setattr(fault_points, "actions", [kill])
    run(folder)
    assert content(folder) == {}
    run(folder)
    assert content(folder).keys() == {"mine", "none", "flipper"}


def table_of_steps(workspace: Path, executor: str) -> pd.DataFrame:
    size = "simulation={nodes: 8, steps: 6}", "experiment.replicates=5", "experiment.name=e"
    alone = "orchestrator=none", "tracking=off", "output.plots=false", f"executor={executor}"
    run_experiment(*compose_experiment([*size, *alone, f"workspace={workspace}"]))
    assert not list(workspace.glob("experiments/e/.*"))
    return pd.read_parquet(workspace / "experiments/e/steps.parquet")


@pytest.mark.parametrize("is_killed", [False, True])
def test_table_of_steps_is_the_same_whoever_writes_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_killed: bool
) -> None:
    def kill(place: str) -> None:
        if place == "write.begin" and is_killed:
            (process,) = running("validation_process")
            process.kill()

    def write_steps(path, read):
        by_driver.append(path.name)
        real(path, read)

    expected = table_of_steps(tmp_path / "inline", "inline")
    by_driver, real = [], steps_file.write_steps
    monkeypatch.setattr(verify, "MAX_RUNS", 1)  # five runs are then a large experiment
    monkeypatch.setattr(steps_file, "write_steps", write_steps)
    monkeypatch.setattr(fault_points, "actions", [kill])
    pd.testing.assert_frame_equal(table_of_steps(tmp_path / "large", "processes"), expected)
    assert len(expected) == 5 * 6
    assert by_driver == ["steps.parquet"] * is_killed
    assert not running("validation_process")

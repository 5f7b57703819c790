"""The `calibrate` command: an experiment that fits parameters to data."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console

from quorumlab.flows.commands.run import launch_experiment
from quorumlab.flows.config.calibration import expect_calibration
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.folders.workspace import Workspace
from quorumlab.sim_core.runs.plan import plan_runs
from quorumlab.tasks.history.generated_names import named_apart
from quorumlab.tasks.write_results import CALIBRATION


def calibrate(
    overrides: Sequence[str],
    *,
    config_name: str = "config",
    as_json: bool = False,
    dry_run: bool = False,
) -> None:
    """Run a calibration and print its estimates.

    With `as_json`, print `calibration.json` to stdout and everything else to stderr.

    Raises:
        UserError: the settings or the data cannot be used.
        RunFailed: a run is invalid, or all of the first round have failed.
    """
    config, points = compose_experiment(overrides, config_name=config_name)
    expect_calibration(config)
    console = Console(stderr=as_json, highlight=False)
    if dry_run:
        from quorumlab.flows.commands.dry_run import show_dry_run

        show_dry_run(config, points, console)
        return
    launch_experiment(config, points, console=console)
    if as_json:
        workspace = Workspace(config.workspace.expanduser().absolute())
        folder = workspace.experiment(plan_runs(named_apart(config, points), points).name)
        Console().print_json((folder / CALIBRATION).read_text("utf-8"))

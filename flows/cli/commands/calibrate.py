"""The `calibrate` command: an experiment that fits parameters to data."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console

from quorumlab.flows.cli.commands.run import launch_and_print
from quorumlab.flows.config.calibration import expect_calibration
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.methods.calibration.wording import CALIBRATION


def calibrate(
    overrides: Sequence[str],
    *,
    config_name: str = "config",
    as_json: bool = False,
    dry_run: bool = False,
) -> None:
    """Run a calibration and print its estimates.

    Args:
        overrides: `KEY=VALUE` arguments for Hydra.
        config_name: The Hydra config to compose.
        as_json: Print `calibration.json` to stdout and everything else to stderr.
        dry_run: Only show how the data is read, and estimate the cost.

    Raises:
        UserError: the settings or the data cannot be used.
        RunFailed: a run is invalid, or every run of the first round failed.
    """
    config, points = compose_experiment(overrides, config_name=config_name)
    expect_calibration(config)
    if dry_run:
        from quorumlab.flows.cli.commands.dry_run import show_dry_run

        show_dry_run(config, points, Console(stderr=as_json, highlight=False))
    else:
        launch_and_print(config, CALIBRATION if as_json else None)

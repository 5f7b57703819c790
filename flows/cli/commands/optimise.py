"""The `optimise` command: an experiment that chooses new points from earlier results."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.flows.cli.commands.run import launch_and_print
from quorumlab.flows.config.compose import compose_optimisation
from quorumlab.sim_core.methods.search.wording import OPTIMISATION


def optimise(
    overrides: Sequence[str], *, config_name: str = "config", as_json: bool = False
) -> None:
    """Run a search and print the best point.

    With `as_json`, print `optimisation.json` to stdout and everything else to stderr.

    Raises:
        UserError: the settings cannot be used. Nothing has been started or written.
        RunFailed: a run failed or is invalid.
    """
    config = compose_optimisation(overrides, config_name=config_name)
    launch_and_print(config, OPTIMISATION if as_json else None)

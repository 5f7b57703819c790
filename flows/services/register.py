"""Register the work pool and the deployments of prefect.yaml with Prefect's server.

    python -m quorumlab.flows.services.register [--type TYPE] [--template FILE]

It also sets up crash detection. You can safely run it again.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer
from prefect.cli import app
from prefect.settings import get_current_settings
from typer import BadParameter, Option

from quorumlab.flows.services.heartbeats import register_crash_detection
from quorumlab.flows.services.start_stop import POOL

PACKAGE = Path(__file__).parents[2]
TEMPLATE = PACKAGE / "work_pool.json"


def register(
    kind: Annotated[str, Option("--type", help="Type of the work pool.")] = "process",
    template: Annotated[Path, Option(exists=True, help="Its base job template.")] = TEMPLATE,
) -> None:
    """Register the work pool and the deployments of prefect.yaml. Flows run in the current folder.

    Raises:
        SystemExit: a Prefect command failed and printed the reason.
    """
    if not get_current_settings().api.url:  # Prefect would start a temporary server
        raise BadParameter(
            "PREFECT_API_URL is not set. Set it to the address of your Prefect server"
        )
    pool = ("--type", kind, "--base-job-template", str(template), "--overwrite")
    _prefect("work-pool", "create", POOL, *pool)
    _prefect("--no-prompt", "deploy", "--all", "--prefect-file", str(PACKAGE / "prefect.yaml"))
    register_crash_detection()


def _prefect(*argv: str) -> None:
    """Run a command of Prefect in this process, since importing Prefect takes seconds."""
    sys.argv = ["prefect", *argv]
    try:
        app()
    except SystemExit as ended:
        if ended.code:
            raise


if __name__ == "__main__":
    typer.run(register)

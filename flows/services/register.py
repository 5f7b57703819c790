"""Register the work pool and the deployments of prefect.yaml with Prefect's server.

    python -m quorumlab.flows.services.register [--type TYPE] [--template FILE]

It also sets up crash detection. You can safely run it again.
"""

from __future__ import annotations

import sys
from datetime import timedelta
from pathlib import Path
from typing import Annotated

import typer
from prefect.cli import app
from prefect.client.orchestration import get_client
from prefect.client.schemas.objects import StateType
from prefect.events.actions import ChangeFlowRunState
from prefect.events.schemas.automations import AutomationCore, EventTrigger, Posture
from prefect.events.schemas.events import ResourceSpecification
from prefect.settings import get_current_settings
from typer import BadParameter, Option

from quorumlab.flows.services.start_stop import HEARTBEAT_SECONDS, POOL

PACKAGE = Path(__file__).parents[2]
TEMPLATE = PACKAGE / "work_pool.json"
AUTOMATION = "quorumlab: flow runs whose process is gone"
HEARTBEAT = "prefect.flow-run.heartbeat"
ENDS = {f"prefect.flow-run.{end}" for end in ("Completed", "Failed", "Cancelled", "Crashed")}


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


def register_crash_detection() -> None:
    """Let the server mark flow runs as crashed when they miss three heartbeats.

    That frees their concurrency slots, and `quorumlab reconcile` schedules their work again.
    """
    silence = timedelta(seconds=3 * HEARTBEAT_SECONDS)
    trigger = EventTrigger(
        after={HEARTBEAT},
        expect={HEARTBEAT, *ENDS},
        match=ResourceSpecification({"prefect.resource.id": ["prefect.flow-run.*"]}),
        for_each={"prefect.resource.id"},
        posture=Posture.Proactive,
        threshold=1,
        within=silence,
    )
    message = f"No heartbeat for {silence.seconds} seconds. The process has probably died."
    action = ChangeFlowRunState(state=StateType.CRASHED, message=message)
    automation = AutomationCore(name=AUTOMATION, trigger=trigger, actions=[action])
    with get_client(sync_client=True) as client:
        for known in client.read_automations_by_name(AUTOMATION):
            client.delete_automation(known.id)
        client.create_automation(automation)


if __name__ == "__main__":
    typer.run(register)

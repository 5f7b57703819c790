"""Let Prefect's server mark quorumlab's flow runs as crashed when their process has died.

A killed process cannot report that it has ended. Its flow run would stay "Running", and keep its
concurrency slot. So each flow run sends an event every 30 seconds, and an automation on the server
marks the flow run as crashed after 90 seconds of silence. That frees the slot, and
`quorumlab reconcile` schedules the work again.

Prefect's built-in heartbeats are unsuitable: all flows on a server send them, at intervals that
each process chooses.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import copy_context
from datetime import timedelta

from prefect.client.orchestration import get_client
from prefect.client.schemas.objects import StateType
from prefect.events import emit_event
from prefect.events.actions import ChangeFlowRunState
from prefect.events.schemas.automations import AutomationCore, EventTrigger, Posture
from prefect.events.schemas.events import ResourceSpecification
from prefect.runtime import flow_run

HEARTBEAT_SECONDS = 30
AUTOMATION = "quorumlab: flow runs whose process is gone"
HEARTBEAT = "quorumlab.flow-run.heartbeat"
DONE = "quorumlab.flow-run.done"
ENDS = {f"prefect.flow-run.{end}" for end in ("Completed", "Failed", "Cancelled", "Crashed")}


@contextmanager
def heartbeats() -> Iterator[None]:
    """Send heartbeats for the current flow run until the `with` block ends."""
    # `flow.fn` was called directly. Emitting an event would make Prefect start a server.
    if flow_run.id is None:
        yield
        return
    resource = {"prefect.resource.id": f"prefect.flow-run.{flow_run.id}"}
    ended = threading.Event()

    def beat() -> None:
        while not ended.is_set():
            emit_event(HEARTBEAT, resource)
            ended.wait(HEARTBEAT_SECONDS)
        emit_event(DONE, resource)

    # The copied context has Prefect's settings, with the address of the server.
    thread = threading.Thread(target=copy_context().run, args=(beat,), daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join(HEARTBEAT_SECONDS)


def register_crash_detection() -> None:
    """Create or replace the automation that waits for three missed heartbeats.

    The automation serves all workspaces of a server. An existing automation with the same trigger
    is kept, including any changes that users made to it.
    """
    silence = timedelta(seconds=3 * HEARTBEAT_SECONDS)
    trigger = EventTrigger(
        after={HEARTBEAT},
        expect={HEARTBEAT, DONE, *ENDS},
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
        automations = client.read_automations_by_name(AUTOMATION)
        if any(existing.trigger.model_dump() == trigger.model_dump() for existing in automations):
            return
        for existing in automations:
            client.delete_automation(existing.id)
        client.create_automation(automation)

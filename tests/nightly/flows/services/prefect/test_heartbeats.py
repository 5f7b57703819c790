"""The server marks a flow run as crashed only when the heartbeats of quorumlab stop."""

import time

from prefect import flow
from prefect.client.orchestration import get_client
from prefect.events import emit_event
from prefect.runtime import flow_run
from prefect.settings import PREFECT_API_URL, temporary_settings
from prefect.states import Running

from quorumlab.flows.services.prefect import heartbeats


def test_only_the_silent_flow_run_crashes(prefect_api, monkeypatch):
    monkeypatch.setattr(heartbeats, "HEARTBEAT_SECONDS", 4)

    @flow
    def of_somebody_else():
        with heartbeats.heartbeats():  # a block that has ended is not waited for
            time.sleep(1)
        return healthy(flow_run.id)

    @flow
    def healthy(other):
        with heartbeats.heartbeats(), get_client(sync_client=True) as client:
            time.sleep(10)
            dead = client.create_flow_run(of_somebody_else, state=Running()).id
            emit_event(heartbeats.HEARTBEAT, {"prefect.resource.id": f"prefect.flow-run.{dead}"})
            end = time.monotonic() + 120
            while client.read_flow_run(dead).state_name == "Running" and time.monotonic() < end:
                time.sleep(1)
            return [client.read_flow_run(each).state_name for each in (other, flow_run.id, dead)]

    with temporary_settings({PREFECT_API_URL: prefect_api}):
        heartbeats.register_crash_detection()
        try:
            assert of_somebody_else() == ["Running", "Running", "Crashed"]
        finally:
            monkeypatch.undo()
            heartbeats.register_crash_detection()

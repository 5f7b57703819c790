"""Skip the scheduled flow runs that were due while Prefect's worker was not running.

Prefect's worker starts overdue flow runs regardless of their age. After downtime, every schedule
would thus start at once, and a benchmark would measure a busy machine. A flow cannot decide to skip
itself, because it does not know whether it was delayed by downtime or by waiting in a queue. Missed
runs are therefore cancelled when the deployments are registered.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from prefect.client.orchestration import get_client
from prefect.client.schemas.filters import FlowRunFilter, WorkPoolFilter
from prefect.client.schemas.objects import State
from prefect.states import Cancelled

MAX_DELAY = timedelta(hours=1)
SKIPPED = "No worker ran at the scheduled time, or in the hour after it."


def skip_missed_runs(pool: str) -> int:
    """Cancel the scheduled flow runs that a work pool missed, and return how many there were.

    Flow runs that a user started are kept. So are flow runs that Prefect's worker has seen and left
    waiting.
    """
    with get_client(sync_client=True) as client:
        workers = client.read_workers_for_work_pool(pool)
        heartbeats = [
            worker.last_heartbeat_time for worker in workers if worker.last_heartbeat_time
        ]
        due = {"after_": max(heartbeats, default=None), "before_": datetime.now(UTC) - MAX_DELAY}
        in_pool = WorkPoolFilter.model_validate({"name": {"any_": [pool]}})
        missed = FlowRunFilter.model_validate(
            {
                "state": {"type": {"any_": ["SCHEDULED"]}},
                "tags": {"all_": ["auto-scheduled"]},
                "expected_start_time": due,
            }
        )
        n_skipped = 0
        while runs := client.read_flow_runs(work_pool_filter=in_pool, flow_run_filter=missed):
            for run in runs:
                state: State[None] = Cancelled(name="Skipped", message=SKIPPED)
                client.set_flow_run_state(run.id, state, force=True)
            n_skipped += len(runs)
    return n_skipped

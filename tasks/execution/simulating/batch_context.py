"""State that the batches of a round share with each other and with the dispatch loop.

Each batch runs in a thread of the driver. It reports to the loop in `tasks/stages/simulate.py` by
appending to one of the queues in `BatchContext`, such as `returned`. The loop empties these queues
about once a second.
"""

from __future__ import annotations

import threading
from collections import deque
from typing import TYPE_CHECKING

from quorumlab.sim_core.ledger.writer import LedgerWriter
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.execution.progress.failures import Failures
from quorumlab.tasks.execution.progress.isolation_cost import IsolationCost
from quorumlab.tasks.execution.progress.unfinished_runs import UnfinishedRuns
from quorumlab.tasks.execution.progress.workload import Workload
from quorumlab.tasks.execution.scheduling.schedule import Pace
from quorumlab.tasks.execution.simulating.shared_runs import SharedRuns
from quorumlab.tasks.executors.executor import Executor
from quorumlab.tasks.guards.large_data import DataWatch
from quorumlab.tasks.monitoring.utilisation import Occupancy
from quorumlab.tasks.session import Session

if TYPE_CHECKING:
    from quorumlab.tasks.execution.warm_ups.phases import Phases


class BatchContext:
    """State that all batches share.

    It is not a dataclass, because Prefect would copy its fields.
    """

    def __init__(
        self,
        session: Session,
        writer: LedgerWriter,
        executor: Executor,
        occupancy: Occupancy,
        pace: Pace | None = None,
        workload: Workload | None = None,
        isolation: IsolationCost | None = None,
        failures: Failures | None = None,
        data: DataWatch | None = None,
    ) -> None:
        self.session = session
        self.writer = writer
        self.executor = executor
        self.occupancy = occupancy
        self.pace = pace or Pace()
        self.isolation = isolation or IsolationCost(session.note)
        self.failures = failures or Failures(session)
        self.data = data or DataWatch(session.config, {})
        self.steps = 0
        """The number of committed steps."""
        self.has_own_seeds = False
        """Whether a run has given a seed of its own to a generator; see `SeedWatch`."""
        self.errors: dict[str, str] = {}
        """The error message of each failed run, by run key."""
        self.workload = workload or Workload()
        self.unfinished = UnfinishedRuns(session)
        self.returned: deque[RunSpec] = deque()
        """Runs that were queued behind a slow run, and need another batch."""
        self.phases: Phases | None = None
        """Says where runs start, if some of them may share a warm-up."""
        self.shared = SharedRuns(session, self.workload.end)
        self.stopping = threading.Event()
        """Set when the experiment ends early. Batches then release their unfinished runs."""

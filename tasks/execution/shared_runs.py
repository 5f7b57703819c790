"""Wait for the runs that another command is simulating, once all other runs are handed out.

Two experiments that run at once may have runs in common. The command that claims such a run first
simulates it. The other command asks the ledger now and then, and takes the result. If the first
command dies or fails the run, the run is free again, and returns to the schedule of the second.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable

from quorumlab.sim_core.ledger.claims import Standing
from quorumlab.sim_core.ledger.experiments import KEYS_AT_ONCE
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.session import Session


class SharedRuns:
    """The runs that this command has left to other commands. Batches may add to them from their threads."""

    def __init__(self, session: Session, ended: Callable[[RunSpec], None] = lambda _: None) -> None:
        self._session = session
        self._ended = ended
        self._awaited: deque[RunSpec] = deque()
        self._announced: set[str] = set()
        self._counting = threading.Lock()
        self.last_finished: RunSpec | None = None
        self.finished_steps = 0
        """The steps of the runs whose results have come."""

    def __bool__(self) -> bool:
        return bool(self._awaited)

    def add(self, standing: Standing) -> None:
        """Note what other commands have finished, and what they are busy with."""
        self._awaited.extend(spec for spec, _ in standing.awaited)
        for spec in standing.finished:
            with self._counting:
                self.last_finished = spec
                self.finished_steps += spec.steps
            self._ended(spec)
            self._session.listener.reused(spec.run_key)

    def look(self) -> list[RunSpec]:
        """Take the results that have come. Return the runs that their command has left without one."""
        specs = [self._awaited.popleft() for _ in range(min(len(self._awaited), KEYS_AT_ONCE))]
        standing = self._session.ledger.take_results(self._session.name, specs)
        self.add(standing)
        if names := {name for _, name in standing.awaited} - self._announced:
            self._announced |= names
            self._session.note(
                f"waiting for runs that are being simulated for {listed(sorted(names))}"
            )
        return standing.free

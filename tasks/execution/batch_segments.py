"""Bring what a worker sends for the runs of a batch into the workspace and the ledger.

A worker stores nothing. It sends segments, and ahead of a segment the parts of its large checkpoint
or large files. The batch's thread in the driver passes each segment through these steps:

1. If the run has started from the warm-up of another run, the copy of those steps goes first.
2. If the worker could not use the run's checkpoint and has begun at step 0 again, the run gets a
   new attempt, because stored steps are never overwritten.
3. The run's files are stored. They come before the result, so that no result lacks its files.
4. The checkpoint is signed, and the segment is handed to the ledger's writer. The thread does not
   wait for the commit, so the worker can go on. Until the commit, the segment is *pending*.
5. Once it is committed, the segment is counted: the progress display moves, and after a run's last
   segment its outputs may be delivered to the user's folder.

For example, a run of 120 steps with `checkpoint.every=50` sends the segments 0-49, 50-99 and
100-119. If the command is killed while the second is pending, the user has been told of 50 steps,
and the ledger has at least those.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Sequence
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace

from quorumlab.sim_core.analysis.results import Execution
from quorumlab.sim_core.errors import (
    QuorumlabError,
)
from quorumlab.sim_core.ledger.store import Claim
from quorumlab.sim_core.runs.checkpoint_parts import Arrivals, CheckpointPart
from quorumlab.sim_core.runs.run_files import FilePart, RunFiles, Sender
from quorumlab.sim_core.runs.signatures import signed
from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.tasks.execution.batch_context import BatchContext
from quorumlab.tasks.execution.batches import Batch
from quorumlab.tasks.execution.deliver_outputs import keep_files
from quorumlab.tasks.monitoring.logs import about_run

LOG = logging.getLogger("quorumlab.runs")


class BatchSegments:
    """The segments of a batch's runs, on their way into the ledger. Only the batch's thread uses it."""

    def __init__(self, batch: Batch, context: BatchContext) -> None:
        self.claims: dict[str, Claim] = {}
        """The latest claim of each run, by run key."""
        self.done: dict[str, Execution] = {}
        """What has been committed of each run, by run key."""
        self.senders: dict[str, Sender] = {}
        """The runs that the present worker has got, with the claim under which each began there."""
        self._index = batch.index
        self._context = context
        self._specs = {spec.run_key: spec for spec in batch.specs}
        self._session = context.session
        self._ledger = context.session.ledger
        self._arrivals = Arrivals(context.session.checkpoints)
        self._ends: dict[str, tuple[int, bytes]] = {}
        """Step and hash of the last segment of each run. A run that has only resumed has no hash."""
        self._pending: deque[tuple[Future[None], Segment]] = deque()
        self._borrowed: dict[str, Segment] = {}
        """The warm-up of each follower. It is written once the run has shown that it can start there."""

    def begin_try(self, claims: Sequence[Claim]) -> None:
        """Take the claims for a new worker, and forget what an earlier worker was sent."""
        self.claims |= {claim.run_key: claim for claim in claims}
        self.senders = {}
        self._ends = {}
        self._borrowed = {}

    def expect(self, run_key: str, start: int, warm_up: Segment | None) -> None:
        """Note that a run goes to the worker: after `start` steps of its own, or after a borrowed warm-up."""
        claim = self.claims[run_key]
        self.senders[run_key] = claim.attempt, claim.epoch
        self.done[run_key] = Execution(resumed_from_step=start)
        if start:
            self._ends[run_key] = start, b""
        if warm_up is not None:
            self._borrowed[run_key] = warm_up

    def receive(self, part: FilePart) -> None:
        """Store a part of a large checkpoint or file until its segment comes."""
        if isinstance(part, CheckpointPart):
            self._arrivals.receive(part, self.claims[part.run_key].epoch)
        else:
            RunFiles(self._session.workspace.folder).receive(part, self.senders[part.run_key])

    def store(self, segment: Segment, trace: object) -> None:
        """Store a segment's files, learn from its times, and have it committed."""
        key = segment.run_key
        self._write_warm_up(segment)
        self._branch_if_started_over(segment)
        if segment.has_files and not self._has_small_files(segment):
            keep_files(self._ledger, self.claims[key], segment, self.senders[key])
            segment = replace(segment, files={})  # or the writer would store them too
        spec = self._specs[key]
        used = segment.resources
        self._session.telemetry.segment(trace, segment, spec)
        self._context.isolation.add(used)
        n_steps = segment.next_step - segment.first_step
        if n_steps and not segment.shared:
            self._context.pace.add(spec.point, used.wall_seconds - used.start_seconds, n_steps)
        if segment.is_last:
            self._context.workload.end(spec, self._index, is_finished=True)
            segment = self._with_refusal(segment, spec)
        self._commit(segment, spec)

    def _with_refusal(self, last: Segment, spec: RunSpec) -> Segment:
        """Add why the run has shared no warm-up to its warnings, so that every output shows it."""
        refusal = self._context.followers.refusal(spec) if self._context.followers else None
        if refusal is None:
            return last
        own = list(last.details.get("warnings", ()))
        warnings = own + [each for each in refusal.warnings if each not in own]
        return replace(last, details={**last.details, "warnings": warnings})

    def settle(self) -> None:
        """Wait for all pending segments after an error. The caller raises that first error."""
        while self._pending:  # segments after a failed one fail too
            with suppress(QuorumlabError):
                self.await_written()

    def close(self) -> None:
        """Remove the parts of the large checkpoints whose segments have not come."""
        self._arrivals.close()

    def _write_warm_up(self, first: Segment) -> None:
        """Give a follower the steps before its first own segment, unless it has started over."""
        steps = self._borrowed.pop(first.run_key, None)
        if steps is not None and steps.next_step == first.first_step:
            written = self._context.writer.submit(self.claims[first.run_key], steps)
            self._pending.append((written, steps))

    def _has_small_files(self, segment: Segment) -> bool:
        """Return whether the writer stores a segment's files, together with those of others."""
        files = RunFiles(self._ledger.workspace)
        attempt = self.claims[segment.run_key].attempt
        return segment.run_key not in self._arrivals.begun and files.are_small(segment, attempt)

    def _commit(self, segment: Segment, spec: RunSpec) -> None:
        """Hand a segment to the writer. One with a large checkpoint has its own transaction."""
        claim = self.claims[spec.run_key]
        begun = self._arrivals.begun.get(spec.run_key)
        segment = signed(segment, spec.model, begun)
        # The writer puts all its checkpoints into one new file, but a large one has begun its own.
        if begun is None:
            written = self._context.writer.submit(claim, segment)
        else:
            self.await_written()
            self._ledger.commit(claim, segment, self._arrivals.begun.pop(spec.run_key))
            written = Future()
            written.set_result(None)
        self._pending.append((written, segment))
        if segment.next_step == claim.warm_up_end:
            # Of a run's segments in one transaction, only the last keeps its checkpoint.
            self.await_written()
        self.count_written()

    def count_written(self) -> None:
        """Count the segments that the writer has committed meanwhile, without waiting for others."""
        while self._pending and self._pending[0][0].done():
            self._count(*self._pending.popleft())

    def _branch_if_started_over(self, segment: Segment) -> None:
        """Give a run a new attempt if its worker has started it over."""
        key = segment.run_key
        end = (segment.next_step, segment.head)
        if segment.first_step == 0 and self._ends.get(key, end) != end:
            self.await_written()
            self.claims[key] = self._ledger.branch(self.claims[key], self._specs[key])
            self.done[key] = Execution()
            self._session.listener.went_back(key, 0)
        self._ends[key] = end

    def await_written(self) -> None:
        """Wait until all pending segments are committed. The errors are those of `Ledger.commit`."""
        self._context.writer.flush()
        while self._pending:
            self._count(*self._pending.popleft())

    def _count(self, written: Future[None], segment: Segment) -> None:
        written.result()
        key = segment.run_key
        n_steps = segment.next_step - segment.first_step
        is_over = segment.is_last
        self.done[key] = self.done[key].advanced(n_steps, is_over=is_over, shared=segment.shared)
        self._context.steps += n_steps
        if self._context.warm_ups is not None and segment.checkpoint is not None:
            self._context.warm_ups.note(self.claims[key].run, self._specs[key], segment.next_step)
            if segment.next_step == self.claims[key].warm_up_end:
                self._context.warmed_up.append(key)
        self._session.listener.committed(key, n_steps)
        with about_run(self._specs[key], segment.next_step):
            LOG.debug("committed steps %d to %d", segment.first_step, segment.next_step)
            if is_over:
                LOG.info("run finished")
                self._context.unfinished.forget(key)
                if segment.outputs is not None:
                    self._context.deliverable.append(
                        (key, segment.next_step, self.claims[key].attempt)
                    )
                self._session.telemetry.ended(None)
                self._session.listener.ended(key, None)

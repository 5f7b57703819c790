"""The stage `simulate`: execute the runs without a result, in batches, a bounded number at once.

`execution.rounds` yields one plan for each round of the study; a sweep has only one. For each round:

1. `announce_round` asks the ledger which runs still lack a result. The executor starts only when the
   first such run is found, so a command that can reuse everything starts no worker.
2. A `Schedule` cuts the missing runs into *batches*. A batch is the work that one worker gets at once.
3. `_Dispatcher._dispatch` submits batches until the allowed number is *in flight*, waits for one to
   end, and submits the next. `Room` keeps the runs within the CPUs and the memory, and `Adaptation`
   adapts the numbers to the machine.
4. Each batch passes its results to the `LedgerWriter` (`execution.simulate_batch`).

Batches are cut as workers become free, and not all in advance, because their size depends on how long
the runs turn out to take. Runs can also join the schedule late: a batch may hand runs back, a run may
wait for a shared warm-up and its check, and another command may give up runs that both experiments have.

A round ends early if its first runs all fail with the same error (`execution.early_failure`).
"""

from __future__ import annotations

import contextlib
import queue
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from quorumlab.sim_core.analysis.results import Execution
from quorumlab.sim_core.config.metrics import named_metrics
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.ledger.retention import remove_garbage
from quorumlab.sim_core.ledger.writer import FLUSH_SECONDS, LedgerWriter, QueueCounts
from quorumlab.sim_core.methods.choice import method_of, questions_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.model_interface.capabilities import Placement, SeedCheck
from quorumlab.sim_core.model_interface.needs import Needs, RunKind
from quorumlab.sim_core.runs.activity import Activity
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.run_files import RunFiles
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.versions.copies import remove_abandoned
from quorumlab.sim_core.versions.delivery import Delivery
from quorumlab.tasks.execution.batch_context import BatchContext
from quorumlab.tasks.execution.batches import Adaptation, Batch
from quorumlab.tasks.execution.deliver_outputs import deliver_pending, delivering
from quorumlab.tasks.execution.early_failure import EarlyFailure
from quorumlab.tasks.execution.executor import Executor
from quorumlab.tasks.execution.failures import BatchHasFailures, Failures
from quorumlab.tasks.execution.find_warm_ups import WarmUps
from quorumlab.tasks.execution.followers import Followers
from quorumlab.tasks.execution.isolation_cost import IsolationCost
from quorumlab.tasks.execution.open_executor import describe_start, open_executor
from quorumlab.tasks.execution.orchestrator import Orchestrator
from quorumlab.tasks.execution.room import Room
from quorumlab.tasks.execution.rounds import expect_no_misspelt_metric, rounds
from quorumlab.tasks.execution.schedule import Schedule, has_warm_ups
from quorumlab.tasks.execution.stored_progress import announce_round
from quorumlab.tasks.execution.workload import Workload
from quorumlab.tasks.monitoring.profilers import with_profiler
from quorumlab.tasks.monitoring.utilisation import Occupancy
from quorumlab.tasks.outcome import SimulationEffort
from quorumlab.tasks.session import Session

POLL_SECONDS = 1.0
SHARED_POLL_SECONDS = 0.25
"""Time between two looks at shared runs, when there is nothing else to do."""
STOP_SECONDS = 10.0
"""Time for stopped batches to commit their steps and to release their runs."""


def simulate(
    session: Session,
    plan: Plan,
    orchestrator: Orchestrator | None = None,
    search: object = None,
) -> SimulationEffort:
    """Execute the runs of a registered plan that have no result, and return what was done.

    Runs are executed in the rounds that the study's method asks for. Without missing runs, no executor
    starts. `search` is ignored: the configuration says whether it is one.

    Raises:
        Interrupted: another command has taken this one for dead, or the experiment was deleted.
        ServiceLost: Ray has ended.
        ServiceUnavailable: the executor does not start.
    """
    del search
    dispatcher: _Dispatcher | None = None
    executed: list[int] = []  # runs of each round
    is_checked = False
    stages = orchestrator or Orchestrator()
    with contextlib.ExitStack() as stack:
        delivery = stack.enter_context(
            delivering(session.workspace.folder, session.warn, session.listener.note)
        )
        deliver_pending(session.ledger, session.name, delivery, is_last=False)
        for current in rounds(session, plan, lambda: sum(executed)):
            stored = announce_round(session, current)
            is_checked = is_checked or stored.has_checked_seed
            if missing := stored.missing:
                points: list[Sequence[RunSpec]] = list(missing.by_point)
                first = points[0][0]
                if dispatcher is None:
                    if (profiler := session.config.profiling.kind) != "off":
                        points[0] = [with_profiler(first, profiler), *points[0][1:]]
                    needs = Placement.of(first.model).needs(session.config, current.configs)
                    executor = _start_executor(session, current, needs, stack)
                    stack.callback(stages.close)
                    dispatcher = _Dispatcher(session, executor, stages, delivery, needs, plan)
                # A search expects some points to fail, and a second command must get beyond the runs
                # that have failed in the first. See `execution/early_failure.py`.
                explores = method_of(session.config).traits.explores
                may_give_up = not explores and stored.is_untouched
                what = f"simulating {len(missing)} more runs" if executed else "simulating"
                with session.stage("simulate", current.stage or what):
                    dispatcher.execute(
                        points,
                        stored.resumed_steps,
                        EarlyFailure(points) if may_give_up else None,
                        checks_seed=SeedCheck.of(first.model).checks_seed and not is_checked,
                        steps_outside=current.steps_outside,
                    )
                is_checked = True
                executed.append(len(missing))
        if delivery.record.pending_runs():
            session.listener.stage("delivering outputs")
            deliver_pending(session.ledger, session.name, delivery)
    remove_garbage(session.ledger, session.checkpoints, session.name)
    return dispatcher.effort() if dispatcher else SimulationEffort()


def _start_executor(
    session: Session, plan: Plan, needs: Needs, stack: contextlib.ExitStack
) -> Executor:
    is_alone = partial(session.ledger.is_only_simulating, session.name)
    what = describe_start(session.config.executor, plan.size, session.workspace.folder, is_alone)
    stack.callback(remove_abandoned)  # workers are killed, and leave their copies of the project
    with session.stage("executor", what):
        return stack.enter_context(
            open_executor(
                session.config.executor,
                session.log_target,
                size=plan.size,
                warn=session.warn,
                workspace=session.workspace.folder,
                needs=needs,
                is_alone=is_alone,
            )
        )


class _Dispatcher:
    """Hands batches to an executor, and keeps the account of all rounds."""

    def __init__(
        self,
        session: Session,
        executor: Executor,
        orchestrator: Orchestrator,
        delivery: Delivery,
        needs: Needs,
        plan: Plan,
    ) -> None:
        self._needs = needs
        self._isolation = IsolationCost(session.note)
        self._delivery = delivery
        self._files = RunFiles(session.workspace.folder)
        self._session = session
        self._executor = executor
        self._orchestrator = orchestrator
        self._occupancy = Occupancy(operations=session.ledger.operations)
        self._executions: dict[str, Execution] = {}
        self._resumed_steps: Mapping[str, int] = {}
        self._adjustments: list[dict[str, Any]] = []
        self._queue = QueueCounts()
        self._failures = Failures(session)
        self._shown_at = time.monotonic()
        self._has_later_rounds = False
        self._has_open_end = plan.n_in_all is None and method_of(session.config).traits.is_adaptive
        """Whether only a round's results show if another round follows."""
        self._asked_before = plan.asked_before
        self._followers = Followers(session)
        self._has_unseen_metrics = bool(session.config.named_outcomes) or any(
            named_metrics(session.config.model_dump(mode="json")).values()
        )

    def execute(
        self,
        points: Sequence[Sequence[RunSpec]],
        resumed_steps: Mapping[str, int],
        early_failure: EarlyFailure | None,
        *,
        checks_seed: bool,
        steps_outside: tuple[int, int],
    ) -> None:
        """Execute the runs of each point of a round. `steps_outside` are those of other rounds."""
        session = self._session
        executor = self._executor
        warm_ups = None
        followers = None
        if has_warm_ups(points):
            warm_ups = WarmUps(session, points[0][0].model)
            followers = self._followers
            followers.begin_round(warm_ups)
        waiting = Schedule(
            points,
            _n_workers(executor.max_in_flight),
            checks_seed=checks_seed,
            needs=self._needs,
            followers=followers,
        )
        self._has_later_rounds = steps_outside[1] > 0 or self._has_open_end
        self._resumed_steps = resumed_steps
        segments = session.config.ledger.segments_at_once
        with (
            LedgerWriter(session.ledger, segments=segments, flush_seconds=FLUSH_SECONDS) as writer,
            session.telemetry.watching(executor.figures, lambda: writer.counts),
        ):
            context = BatchContext(
                session,
                writer,
                executor,
                self._occupancy,
                waiting.pace,
                Workload(points),
                self._isolation,
                self._failures,
            )
            context.warm_ups = warm_ups
            context.followers = followers
            total = sum(len(runs) * runs[0].steps for runs in points) + sum(steps_outside)
            self._dispatch(waiting, (steps_outside[0], total), context, early_failure)
        self._queue = writer.counts

    def _dispatch(
        self,
        waiting: Schedule,
        progress: tuple[int, int],
        context: BatchContext,
        early_failure: EarlyFailure | None,
    ) -> None:
        executor = self._executor
        orchestrator = self._orchestrator
        running: dict[Any, RunKind] = {}
        batches: dict[Any, Batch] = {}
        room = Room(self._needs, self._session.config.executor, executor.node_sizes)
        ended: queue.SimpleQueue[Any] = queue.SimpleQueue()
        adaptation = Adaptation(
            self._session.config.adaptation,
            in_flight=executor.max_in_flight,
            batch_runs=waiting.most_runs,
        )
        context.unfinished.show(self._activity(context))
        try:
            while waiting or running or context.shared or context.returned or waiting.holds_runs:
                waiting.take_back(
                    [context.returned.popleft() for _ in range(len(context.returned))]
                )
                waiting.release(
                    [context.warmed_up.popleft() for _ in range(len(context.warmed_up))]
                )
                waiting.add(self._followers.released(is_idle=not waiting and not running))
                witness = self._followers.witness()
                if not (waiting or running or witness):  # other commands have taken the leaders
                    waiting.release()
                if context.shared and not waiting:
                    waiting.add(context.shared.look())
                if early_failure is not None and context.shared.last_finished:
                    early_failure.review(waiting, {context.shared.last_finished.run_key: None})
                adaptation.allow(executor.max_in_flight)
                while len(running) < adaptation.in_flight:
                    if (taken := self._next_batch(waiting, room, running, adaptation)) is None:
                        break
                    batch, kind = taken
                    self._announce(batch)
                    future = orchestrator.submit(batch, context)
                    running[future] = kind
                    batches[future] = batch
                    future.add_done_callback(ended.put)
                executor.show_demand(waiting.demand)
                with contextlib.suppress(queue.Empty):
                    future = ended.get(timeout=POLL_SECONDS if running else SHARED_POLL_SECONDS)
                    del running[future]
                    batches.pop(future).specs = ()  # Prefect keeps the batch until the flow ends
                    done = _result_of(future)
                    self._executions |= done
                    self._followers.ended(done, context.errors)
                    waiting.release(done)  # also if a run has stored no warm-up
                    if self._has_unseen_metrics and done.keys() - context.errors.keys():
                        self._has_unseen_metrics = False
                        expect_no_misspelt_metric(self._session, self._asked_before)
                    if early_failure is not None and done:
                        errors = {key: context.errors.get(key) for key in done}
                        early_failure.review(waiting, errors)
                while context.deliverable and ended.empty():  # the workers get their batches first
                    run = self._files.of(*context.deliverable.popleft()).name
                    self._delivery.deliver(run, is_last=False)
                n_steps = context.steps + context.shared.finished_steps
                orchestrator.show_progress(progress[0] + n_steps, progress[1])
                self._show_activity(context)
                self._session.listener.provisional(self._provisional)
                if (adjustment := adaptation.look(context.writer.last_seconds)) is not None:
                    orchestrator.log.info("adapted to the machine: %s", adjustment)
        finally:
            self._adjustments += adaptation.report
            context.stopping.set()
            context.unfinished.show(None)
            if running:
                executor.close()
                _await_stopped(list(running))

    def _next_batch(
        self, waiting: Schedule, room: Room, running: Mapping[Any, RunKind], adaptation: Adaptation
    ) -> tuple[Batch, RunKind] | None:
        """Return the next batch with its kind, or None if nothing waits or there is no room.

        The check of a warm-up goes first, because runs wait for it.
        """
        witness = self._followers.witness()
        kinds = waiting.kinds() if witness is None else [self._needs.kind_of(witness.config)]
        if not kinds or (kind := room.next_kind(kinds, running.values())) is None:
            return None
        if witness is not None:
            self._followers.begin_check(witness)
            return waiting.take_check(witness), kind
        n_workers = _n_workers(adaptation.in_flight)
        max_seconds = self._executor.max_batch_seconds
        return waiting.take(n_workers, adaptation.batch_runs, max_seconds, kind=kind), kind

    def _announce(self, batch: Batch) -> None:
        for spec in batch.specs:
            self._session.listener.handed_out(spec, self._resumed_steps.get(spec.run_key, 0))

    def _provisional(self) -> ReportTable | None:
        session = self._session
        return questions_of(session.config).provisional(
            History(session.ledger, session.experiment())
        )

    def _activity(self, context: BatchContext) -> Activity:
        return replace(context.workload.activity(), has_later_rounds=self._has_later_rounds)

    def _show_activity(self, context: BatchContext) -> None:
        if time.monotonic() - self._shown_at >= POLL_SECONDS:
            self._shown_at = time.monotonic()
            activity = self._activity(context)
            context.unfinished.show(activity)
            self._orchestrator.show_activity(activity, len(context.errors))

    def effort(self) -> SimulationEffort:
        """Return what was done in all rounds."""
        return SimulationEffort(
            executions=self._executions,
            executor=self._executor.describe(),
            batches=tuple(self._occupancy.stays()),
            adjustments=tuple(self._adjustments),
            queue=self._queue,
        )


def _result_of(batch: Any) -> dict[str, Execution]:
    try:
        return dict(batch.result())
    except BatchHasFailures as failure:  # they are in the ledger, and the others go on
        return failure.done


def _n_workers(in_flight: int) -> int:
    """Return the number of workers: one batch more than that is in flight."""
    return max(1, in_flight - 1)


def _await_stopped(running: Sequence[Any]) -> None:
    """Wait until the batches of a closed executor have ended."""
    end = time.monotonic() + STOP_SECONDS
    for future in running:
        with contextlib.suppress(Exception):  # the experiment ends for a reason of its own
            future.result(timeout=max(0.0, end - time.monotonic()))

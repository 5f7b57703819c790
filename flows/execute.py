"""Execute the runs of an experiment that have no result yet: in batches, a bounded number at once."""

from __future__ import annotations

import contextlib
import logging
import queue
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, TypeVar

from quorumlab.flows.registration import add_runs
from quorumlab.sim_core.analysis.results import Execution
from quorumlab.sim_core.ledger.writer import FLUSH_SECONDS, LedgerWriter
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.execution.batches import Adaptation, Batch, make_batches, next_batch
from quorumlab.tasks.execution.executor import Executor
from quorumlab.tasks.execution.open_executor import open_executor, worth_starting
from quorumlab.tasks.execution.utilisation import Occupancy
from quorumlab.tasks.experiment_run import ExperimentRun, Outcome
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.monitoring.profilers import with_profiler
from quorumlab.tasks.simulate import BatchContext, simulate_batch
from quorumlab.tasks.validate import EarlyValidation

Result = TypeVar("Result")
LOG = logging.getLogger("quorumlab.experiment")
POLL_SECONDS = 1.0
STOP_SECONDS = 10.0
"""Time for stopped batches to commit their steps and to release their runs."""
MAX_THREADS = 1_000
"""A thread waits for each batch in flight; `executor.max_in_flight` limits their number."""


class Orchestrator:
    """Runs stages in this thread and batches in others, without any server."""

    _threads: ThreadPoolExecutor | None = None

    @property
    def log(self) -> Log:
        """Logger of the stage that is running."""
        return LOG

    def stage(self, name: str, work: Callable[[], Result]) -> Result:
        """Run a stage and return its result."""
        del name
        return work()

    def submit(self, batch: Batch, context: BatchContext) -> Any:
        """Start a batch; return its future."""
        if self._threads is None:
            self._threads = ThreadPoolExecutor(MAX_THREADS, thread_name_prefix="batch")
        return self._threads.submit(simulate_batch, batch, context, self.log)

    def show_progress(self, done_steps: int, total_steps: int) -> None:
        """Show how many steps are committed, besides what the terminal shows."""

    def show_results(self, outcome: Outcome) -> None:
        """Show the results, besides what the terminal shows."""

    def close(self) -> None:
        """Release the threads once no batch is running."""
        if self._threads is not None:
            self._threads.shutdown(wait=False, cancel_futures=True)
            self._threads = None


def execute_missing(run: ExperimentRun, orchestrator: Orchestrator) -> dict[str, Execution]:
    """Execute the runs that have no result; return what was done for each of them.

    Runs are executed in rounds: with `experiment.until`, results ask for more replicates of a point, and
    an optimisation chooses further points. Without missing runs, no executor starts.

    Raises:
        Interrupted: another process has claimed a run.
        ServiceLost: Ray has ended.
        ServiceUnavailable: the executor does not start.
    """
    executions: dict[str, Execution] = {}
    with contextlib.ExitStack() as stack:
        executor: Executor | None = None
        validation: EarlyValidation | None = None
        while True:
            missing = run.announce_plan()
            run.n_executed += len(missing)
            if missing and executor is None:
                missing[0] = with_profiler(missing[0], run.config.profiling.kind)
                executor = _start_executor(run, stack)
                if run.config.validation.mode != "off" and not executor.dies_with_driver:
                    early = EarlyValidation(run)
                    validation = stack.enter_context(contextlib.closing(early))
            if missing and executor is not None:
                what = f"simulating {len(missing)} more runs" if executions else "simulating"
                with run.stage("simulate", what):
                    executions |= execute_runs(run, missing, executor, orchestrator, validation)
            if not add_runs(run):
                return executions


def _start_executor(run: ExperimentRun, stack: contextlib.ExitStack) -> Executor:
    settings = worth_starting(run.config.executor, run.plan.size)
    with run.stage("executor", f"starting {settings.kind}"):
        executor = stack.enter_context(open_executor(settings, run.log_target))
        run.telemetry.more = executor.figures
        stack.callback(setattr, run.telemetry, "more", dict)
    run.occupancy = Occupancy(operations=run.ledger.operations)
    return executor


def execute_runs(
    run: ExperimentRun,
    specs: Sequence[RunSpec],
    executor: Executor,
    orchestrator: Orchestrator,
    validation: EarlyValidation | None,
) -> dict[str, Execution]:
    """Execute runs and return what was done for each; tell `validation` which have finished."""
    total = sum(spec.steps for spec in specs)
    executions: dict[str, Execution] = {}
    running: list[Any] = []
    ended: queue.SimpleQueue[Any] = queue.SimpleQueue()
    n_workers = max(1, executor.max_in_flight - 1)  # one batch more than workers is in flight
    waiting = deque(make_batches(specs, n_workers))
    adaptation = Adaptation(
        run.config.adaptation,
        in_flight=executor.max_in_flight,
        batch_runs=max(len(batch.specs) for batch in waiting),
    )
    with LedgerWriter(
        run.ledger, segments=run.config.ledger.segments_at_once, flush_seconds=FLUSH_SECONDS
    ) as writer:
        run.telemetry.queue_counts = lambda: writer.counts
        context = BatchContext(run, writer, executor, validation.ended if validation else None)
        try:
            while waiting or running:
                adaptation.allow(executor.max_in_flight)
                while waiting and len(running) < adaptation.in_flight:
                    batch = next_batch(waiting, adaptation.batch_runs)
                    future = orchestrator.submit(batch, context)
                    running.append(future)
                    future.add_done_callback(ended.put)
                with contextlib.suppress(queue.Empty):
                    future = ended.get(timeout=POLL_SECONDS)
                    running.remove(future)
                    executions |= future.result()
                orchestrator.show_progress(context.steps, total)
                if (adjustment := adaptation.look(writer.last_seconds)) is not None:
                    orchestrator.log.info("adapted to the machine: %s", adjustment)
        finally:
            run.adjustments = adaptation.report
            context.stopping.set()
            if running:
                executor.close()
                _await_stopped(running)
            orchestrator.close()
    return executions


def _await_stopped(running: Sequence[Any]) -> None:
    """Wait until the batches of a closed executor have ended."""
    end = time.monotonic() + STOP_SECONDS
    for future in running:
        with contextlib.suppress(Exception):  # the experiment ends for a reason of its own
            future.result(timeout=max(0.0, end - time.monotonic()))

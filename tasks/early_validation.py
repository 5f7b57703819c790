"""Validate finished runs while workers simulate others."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.ledger.verify import runs_at_once
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.system import usable_processors
from quorumlab.tasks import validation_process
from quorumlab.tasks.execution.process_executor import WorkerPool
from quorumlab.tasks.session import Session
from quorumlab.tasks.side_process import READING
from quorumlab.tasks.validation_process import LedgerJob, Valid, valid_among

LAST_RUNS_AT_ONCE = 25
"""Minimum batch size. Batches shrink near the end to shorten the final validation."""
BATCHES_IN_DRIVER = 3
PROCESSORS_PER_PROCESS = 4


def uses_great_expectations(config: ExperimentConfig) -> bool:
    """Return whether it runs the queries. `orchestrator=none` does without, for a quick start."""
    return config.validation.mode != "off" and config.orchestrator.kind != "none"


def needs_processes(specs: Sequence[RunSpec]) -> bool:
    """Return whether validating runs would take the driver longer than starting a process."""
    return len(specs) > BATCHES_IN_DRIVER * runs_at_once(specs[0].model, specs[0].steps)


class EarlyValidation:
    """Validates batches of runs until it is closed: in a thread, or in processes if they are many.

    The stage `validate` handles the runs that remain, and reports those that are invalid.
    """

    def __init__(self, session: Session, specs: Sequence[RunSpec]) -> None:
        """`specs` are the runs of the first round."""
        self._session = session
        self._n_expected, self._most = 0, runs_at_once(specs[0].model, specs[0].steps)
        self.validated: dict[int, str] = {}
        """Fingerprints of the runs that were found valid, by their numbers."""
        self._pending: list[str] = []
        self._batches: list[tuple[Future[None], int]] = []
        self._lock = threading.Lock()
        self._is_closed = False
        self._has_table_of_steps = session.config.output.tables and specs[0].steps > 1
        n_threads, self._processes = 1, None
        if needs_processes(specs):
            n_threads = max(1, usable_processors() // PROCESSORS_PER_PROCESS)
            nice = session.config.executor.nice
            self._processes = WorkerPool(validation_process.__name__, n_threads, nice)
        self._threads = ThreadPoolExecutor(n_threads, thread_name_prefix="validation")

    def expect(self, n_runs: int) -> None:
        """Count runs that are about to be executed."""
        self._n_expected += n_runs

    def ended(self, run_key: str) -> None:
        """Add a finished run."""
        counts = self._session.telemetry.runs
        n_remaining = self._n_expected - counts["finished"] - counts["failed"]
        with self._lock:
            self._pending.append(run_key)
            if len(self._pending) >= min(self._most, max(LAST_RUNS_AT_ONCE, n_remaining)):
                self._submit()

    def finish(self) -> None:
        """Let the processes validate all runs that have ended. They have loaded the libraries.

        For the same reason, one of them stays as the side process that reads the steps.
        """
        if self._processes is None:
            return
        with self._lock:
            self._submit()
        n_done, n_runs = 0, sum(size for _, size in self._batches)
        for batch, size in self._batches:
            if not batch.done() and size >= self._most:
                self._session.listener.stage(
                    f"validating the ledger: {n_done:,} of {n_runs:,} runs"
                )
            batch.result()
            n_done += size
        if self._has_table_of_steps and (worker := self._processes.release()):
            READING.keep(worker)

    def close(self) -> None:
        """End the processes, or stop the thread after its current batch."""
        self._is_closed = True
        if self._processes is not None:
            self._processes.close()
        self._threads.shutdown(cancel_futures=True)

    def _submit(self) -> None:
        keys, self._pending = self._pending, []
        if keys:
            self._batches.append((self._threads.submit(self._validate, keys), len(keys)))

    def _validate(self, keys: Sequence[str]) -> None:
        try:
            valid = self._valid_among(keys)
            self._session.ledger.set_validated(valid)
            self.validated |= {run: fingerprint for run, _, fingerprint in valid}
        except Exception as error:  # noqa: BLE001 - `validate` will report it
            if not self._is_closed:
                self._session.log.warning("validation waits until all runs have ended: %s", error)

    def _valid_among(self, keys: Sequence[str]) -> list[Valid]:
        session = self._session
        how = uses_great_expectations(session.config)
        work = partial(valid_among, experiment=session.name, keys=keys, with_great_expectations=how)
        if self._processes is None:
            return work(session.ledger)
        job = LedgerJob(session.workspace, session.config.ledger, work)
        return [run for valid in self._processes.execute([job]) for run in valid]

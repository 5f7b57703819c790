"""A batch of runs when workers die, commands stop and checkpoints are damaged."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock, call

import pytest

from quorumlab.sim_core.errors import Interrupted, WorkerDied
from quorumlab.sim_core.ledger.writer import LedgerWriter
from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.runs.execution import Execution
from quorumlab.sim_core.runs.planning.plan import Plan, plan_runs
from quorumlab.sim_core.runs.worker import watch
from quorumlab.sim_core.runs.worker.batch import Attachment, Item, Job, RunError, simulate_jobs
from quorumlab.tasks.execution.scheduling.batches import Batch
from quorumlab.tasks.execution.simulating import simulate_batch as simulate
from quorumlab.tasks.executors import heartbeats
from quorumlab.tasks.executors.executor import Executor
from quorumlab.tasks.monitoring.profilers import with_profiler
from quorumlab.tasks.monitoring.utilisation import Occupancy
from quorumlab.tasks.session import ProgressListener, Session, open_session
from quorumlab.tasks.stages.register import register
from tests.support.own_models.batched_walk import MODEL, Walks

ATTEMPTS = 3


class Driver(Executor):
    """Drives two runs of six steps. `worker` turns their jobs into segments of two steps."""

    def __init__(self, run: Session, plan: Plan) -> None:
        self.run, self.specs = run, [planned.spec for planned in plan.runs]
        self.keys = [spec.run_key for spec in self.specs]
        self.worker: Callable[[Sequence[Job]], Iterator[Item]] = simulate_jobs
        self.listener = run.listener
        self.attempts: list[list[int]] = []
        """Replicates that each worker got."""
        self.pauses: list[float] = []

    def execute(self, jobs: Sequence[Job], placed: Any = None) -> Iterator[Item]:
        del placed
        self.attempts.append([spec.replicate for spec, _ in jobs])
        return self.worker(jobs)

    def close(self) -> None:
        pass

    def _workers(self) -> str:
        return "the test"

    @property
    def finished(self) -> list[str]:
        return [row.run_key for row in self.run.ledger.runs_of(self.run.name) if row.has_result]

    def simulate(self, segments: int = 1) -> list[Execution]:
        with LedgerWriter(self.run.ledger, segments=segments, flush_seconds=3_600) as writer:
            self.context = simulate.BatchContext(self.run, writer, self, Occupancy())
            done = simulate.simulate_batch(Batch(0, self.specs), self.context, logging.getLogger())
        return [done.get(key) for key in self.keys]

    def rows(self, *columns: str) -> list[tuple[Any, ...]]:
        rows = self.run.ledger.runs_of(self.run.name)
        return [tuple(row[name] for name in columns) for row in rows]


@pytest.fixture
def driver(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Driver]:
    monkeypatch.setitem(registry.loaded, MODEL.name, MODEL)
    config = {
        "model": MODEL.name,
        "workspace": str(tmp_path),
        "simulation": {"steps": 6},
        "experiment": {"replicates": 2},
        "checkpoint": {"every": 2},
        "limits": {"attempts": ATTEMPTS},
    }
    settings = registry.experiment_config(config)
    plan = plan_runs(settings, [])
    with open_session(plan.name, settings, listener=Mock(ProgressListener)) as run:
        made = Driver(run, register(run, plan))
        monkeypatch.setattr(simulate, "time", Mock(sleep=made.pauses.append))
        yield made


def test_progress_is_reported_while_the_worker_runs(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        yield from simulate_jobs(jobs)
        assert driver.context.steps >= 8  # the writer holds at most two segments

    driver.worker = worker
    assert driver.simulate() == [Execution(0, 6, is_over=True)] * 2
    assert (driver.attempts, driver.context.steps, driver.finished) == ([[0, 1]], 12, driver.keys)
    assert driver.listener.committed.mock_calls == [call(key, 2) for key in driver.keys] * 3
    assert driver.listener.ended.mock_calls == [call(key, None) for key in driver.keys]


def test_run_that_another_command_has_finished_is_skipped(driver: Driver, execute) -> None:
    execute(driver.run.ledger, driver.specs[0], driver.run.name)
    assert driver.simulate()[0] is None
    assert driver.attempts == [[1]]
    driver.listener.reused.assert_called_once_with(driver.keys[0])


def test_run_that_kills_its_worker_fails_alone(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        for segment in simulate_jobs(jobs):
            if (segment.run_key, segment.first_step) == (driver.keys[0], 2):
                raise WorkerDied("segfault")
            yield segment

    driver.worker = worker
    assert driver.simulate() == [Execution(0, 0, is_over=True), Execution(2, 4, is_over=True)]
    assert driver.attempts == [[0, 1], *[[0]] * ATTEMPTS, [1]]
    reason = f"segfault ({ATTEMPTS} times at step 2)"
    assert driver.rows("state", "error") == [("failed", reason), ("finished", None)]
    driver.listener.ended.assert_any_call(driver.keys[0], reason)
    assert driver.pauses == [0.2, 0.4, 0.8, 1.6]
    assert driver.listener.warn.call_count == len(driver.pauses)


@pytest.mark.parametrize(("is_inline", "limit"), [(True, ATTEMPTS), (False, 2 * ATTEMPTS)])
def test_run_fails_after_too_many_deaths_of_its_driver(
    driver: Driver, is_inline: bool, limit: int
) -> None:
    driver.dies_with_driver = is_inline
    for spec, n_deaths in zip(driver.specs, (limit, limit - 1), strict=True):
        for _ in range(n_deaths):
            driver.run.ledger.claim(driver.run.name, [spec])
    driver.simulate()
    assert driver.attempts == [[1]]
    assert driver.rows("state") == [("failed",), ("finished",)]


def test_run_without_checkpoints_that_always_kills_its_worker_fails(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        yield replace(next(simulate_jobs(jobs)), checkpoint=None)
        raise WorkerDied("segfault")

    driver.worker, driver.specs = worker, driver.specs[:1]
    driver.simulate()
    assert driver.attempts == [[0]] * (ATTEMPTS + 1)
    assert driver.rows("state")[0] == ("failed",)


def test_failed_run_keeps_the_steps_before_its_error(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        for job in jobs:
            yield next(simulate_jobs([job]))
            yield RunError(job[0].run_key, "overflow", "")

    driver.worker = worker
    assert driver.simulate(segments=64) == [Execution(0, 2, is_over=True)] * 2
    assert driver.rows("state", "steps", "error") == [("failed", 2, "overflow")] * 2
    assert driver.finished == []


def test_stopped_batch_commits_what_it_has_and_releases_its_runs(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        yield from simulate_jobs(jobs[:1])
        driver.context.stopping.set()
        yield from simulate_jobs(jobs[1:])

    driver.worker = worker
    with pytest.raises(Interrupted):
        driver.simulate()
    assert driver.rows("state", "steps", "tries") == [("finished", 6, 0), ("planned", 2, 0)]


@pytest.mark.parametrize(("n_damaged", "start"), [(0, 4), (1, 2), (2, 0)])
def test_run_resumes_from_its_newest_whole_checkpoint(
    driver: Driver, n_damaged: int, start: int
) -> None:
    (claim,) = driver.run.ledger.claim(driver.run.name, driver.specs[:1]).claims
    *segments, last = simulate_jobs([(driver.specs[0], None)])
    for segment in segments:
        driver.run.ledger.commit(claim, segment)
    for path in sorted(driver.run.checkpoints.folder.iterdir(), reverse=True)[:n_damaged]:
        path.write_bytes(b"torn")
    assert driver.simulate()[0] == Execution(start, 6 - start, is_over=True)
    assert driver.rows("head")[0] == (last.head.hex(),)


def test_profiler_is_off_after_a_worker_has_died(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        if jobs[0][0].profile != "off":
            raise WorkerDied("the profiler crashed")
        yield from simulate_jobs(jobs)

    driver.specs[0], driver.worker = with_profiler(driver.specs[0], "cpu"), worker
    driver.simulate()
    assert driver.attempts == [[0, 1], [0], [1]]


def test_attachment_that_cannot_be_written_is_only_a_warning(driver: Driver) -> None:
    def worker(jobs: Sequence[Job]) -> Iterator[Item]:
        yield Attachment(driver.keys[0], "file", b"profile")
        yield Attachment(driver.keys[0], "file/below", b"")
        yield from simulate_jobs(jobs)

    driver.worker = worker
    driver.simulate()
    assert (driver.run.folder / "profiles" / driver.keys[0][:12] / "file").read_text() == "profile"
    driver.listener.warn.assert_called_once()
    assert driver.finished == driver.keys


def test_a_plug_in_that_hangs_in_a_step_fails_and_returns_the_runs_behind_it(driver, monkeypatch):
    def never_ending(*_):
        while not driver.context.errors:
            time.sleep(0.01)

    monkeypatch.setattr(Walks, "advance", never_ending)
    monkeypatch.setattr(watch, "SLOW_SECONDS", 0.1)
    monkeypatch.setattr(heartbeats, "HEARTBEAT_SECONDS", 0.05)
    driver.specs[0] = replace(driver.specs[0], max_seconds=0.2)
    driver.worker = lambda jobs: heartbeats.simulate_with_heartbeats(
        jobs, heartbeats.watch_of(jobs)
    )
    driver.simulate()
    (state, error), behind = driver.rows("state", "error")
    assert (state, behind) == ("failed", ("planned", None))
    assert "limits.max_seconds=0.2" in error
    assert "in never_ending" in error
    assert list(driver.context.returned) == driver.specs[1:]

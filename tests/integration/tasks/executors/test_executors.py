"""Executors give the same results, and survive the death of workers and driver."""

from __future__ import annotations

import json
import os
import queue
import signal
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import psutil
import pytest

from quorumlab.flows.cli.library_errors import describe
from quorumlab.sim_core.errors import Interrupted, WorkerDied
from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.sim_core.runs.worker.batch import Item, Job
from quorumlab.sim_core.settings import ExecutorConfig, LoggingConfig
from quorumlab.tasks.executors.open_executor import open_executor
from quorumlab.tasks.executors.process_executor import ProcessExecutor
from quorumlab.tasks.monitoring.logs import LogTarget, open_log
from quorumlab.tasks.monitoring.utilisation import WorkerId

MakeSpec = Callable[..., RunSpec]
PATIENCE_SECONDS = 120
LONG: dict[str, Any] = {"simulation": {"steps": 100_000}}


def content(item: Item) -> Any:
    """Return everything of a segment that a result consists of."""
    assert isinstance(item, Segment), item
    rows = {kind: entries.tobytes() for kind, entries in item.rows.items()}
    return item.run_key, item.first_step, item.head, rows, item.checkpoint, item.metrics


@pytest.fixture
def pool() -> Iterator[ProcessExecutor]:
    with closing(ProcessExecutor(1, 2)) as executor:
        yield executor


@pytest.mark.nightly
def test_executors_give_the_same_segments(make_spec: MakeSpec) -> None:
    settings: list[dict[str, Any]] = [
        {"adversary": {"kind": "poisoner", "share": 0.25}},
        {"detector": {"kind": "mahalanobis"}, "topology": {"kind": "scale_free"}},
        {"dissemination": {"kind": "push"}, "consensus": {"kind": "bft"}},
    ]
    specs = [make_spec(replicate=n, detail="all", **each) for n, each in enumerate(settings)]
    found = []
    for config in (
        ExecutorConfig(kind="inline"),
        ExecutorConfig(kind="processes", num_cpus=2),
        ExecutorConfig(kind="ray_local", num_cpus=1),
    ):
        with open_executor(config) as executor:
            whole = [content(item) for item in executor.execute([(spec, None) for spec in specs])]
            checkpoints = [whole[3 * n][4] for n in range(len(specs))]
            resumed = executor.execute(list(zip(specs, checkpoints, strict=True)))
            found.append(whole + [content(item) for item in resumed])
            running = executor.execute([(make_spec(simulation={"steps": 20_000}), None)])
            next(running)
            executor.close()  # as after SIGTERM
            with pytest.raises(Interrupted):
                list(running)
    assert len(found[0]) == 3 * 3 + 3 * 2
    assert found[0] == found[1] == found[2]


def test_killed_worker_is_reported_and_replaced(pool: ProcessExecutor, make_spec: MakeSpec) -> None:
    places: list[WorkerId] = []
    items = pool.execute([(make_spec(**LONG), None)], places.append)
    next(items)
    pid = places[0].pid
    os.kill(pid, signal.SIGKILL)
    with pytest.raises(WorkerDied, match=rf"{pid} .*SIGKILL"):
        list(items)
    assert len(list(pool.execute([(make_spec(), None)]))) == 3


def test_workers_end_with_a_driver_that_was_killed() -> None:
    script = """
import sys
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.executors.process_executor import ProcessExecutor
pool = ProcessExecutor(2, 2)
config = NetworkConfig.model_validate({"simulation": {"nodes": 8, "steps": 100_000}})
places = []
runs = [pool.execute([(RunSpec("00" * 32, config, 1, n), None)], places.append) for n in range(2)]
for segments in runs:
    next(segments)
print(*(place.pid for place in places), flush=True)
sys.stdin.read()
"""
    driver = subprocess.Popen(
        [sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    with driver:
        assert driver.stdout is not None
        workers = [psutil.Process(int(pid)) for pid in driver.stdout.readline().split()]
        driver.kill()
        driver.wait()
        gone, alive = psutil.wait_procs(workers, timeout=PATIENCE_SECONDS)
    for worker in alive:
        worker.kill()
    assert (len(gone), alive) == (2, [])


@pytest.mark.nightly
def test_closing_interrupts_running_and_waiting_jobs(make_spec: MakeSpec) -> None:
    pool = ProcessExecutor(1, 2)
    interrupted: queue.SimpleQueue[Interrupted] = queue.SimpleQueue()
    begun = threading.Event()
    places: list[WorkerId] = []

    def follow(job: Job) -> None:
        try:
            for _ in pool.execute([job], places.append):
                begun.set()
        except Interrupted as error:
            interrupted.put(error)

    jobs = [(make_spec(replicate=n, **LONG), None) for n in range(3)]
    threads = [threading.Thread(target=follow, args=(job,)) for job in jobs]
    for thread in threads:
        thread.start()
    assert begun.wait(PATIENCE_SECONDS)
    pid = places[0].pid
    pool.close()
    for thread in threads:
        thread.join(PATIENCE_SECONDS)
    assert interrupted.qsize() == len(jobs)
    assert not psutil.pid_exists(pid)


@pytest.mark.nightly
@pytest.mark.parametrize("kind", ["processes", "ray_local"])
def test_log_contains_each_record_of_a_worker_once(
    make_spec: MakeSpec, tmp_path: Path, kind: str
) -> None:
    settings = LoggingConfig(format="json", level="DEBUG")
    target = LogTarget(settings=settings, folder=tmp_path, experiment="mine")
    config = ExecutorConfig.model_validate({"kind": kind, "num_cpus": 1})
    with open_log(target), open_executor(config, target) as executor:
        list(executor.execute([(make_spec(replicate=n), None) for n in range(2)]))
    records = map(json.loads, (tmp_path / "quorumlab.log").read_text().splitlines())
    steps = [(r["replicate"], r["step"]) for r in records if r["logger"] == "quorumlab.worker"]
    assert Counter(steps) == Counter((n, step) for n in range(2) for step in (4, 8, 12))


@pytest.mark.nightly
def test_error_in_a_ray_worker_is_described_by_its_cause() -> None:
    with open_executor(ExecutorConfig(kind="ray_local", num_cpus=1)):
        import ray

        with pytest.raises(ZeroDivisionError) as raised:
            ray.get(ray.remote(lambda: 1 / 0).remote())
    assert "ZeroDivisionError" in describe(raised.value)
    assert "executor=processes" in describe(raised.value)


@pytest.mark.nightly
def test_worker_loads_no_library_that_a_run_does_not_need() -> None:
    """Such libraries take seconds and 100 MB in each worker."""
    script = """
import sys
from quorumlab.sim_core.runs.worker.batch import simulate_jobs
import quorumlab.tasks.executors.worker_process
from quorumlab.sim_core.built_in.adapter.model import NETWORK
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.runs.simulate import RunSpec
NETWORK.load_in_worker()
config = NetworkConfig.model_validate({"simulation": {"nodes": 8, "steps": 12}})
list(simulate_jobs([(RunSpec("00" * 32, config, 1, 0), None)]))
print(*sys.modules)
"""
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True
    )
    unneeded = {"mesa", "pandas", "pyarrow", "networkx", "scipy.linalg", "sqlalchemy", "prefect"}
    assert not set(done.stdout.split()) & (unneeded | {"ray", "mlflow"})


@pytest.mark.nightly
def test_peak_memory_of_a_worker_is_not_that_of_its_driver() -> None:
    held = b"x" * (300 * 2**20)
    script = """
from quorumlab.sim_core.system.machine.operating_system import peak_rss_mb
len(b"x" * int(input()) * 2**20)
print(peak_rss_mb())
"""
    peak = float(subprocess.check_output([sys.executable, "-c", script], input=b"60"))
    assert 60 < peak < len(held) / 2**20 / 2


@pytest.mark.nightly
def test_ledger_loads_no_numba() -> None:
    """It has the network's tables for every model, and Numba would slow down every command."""
    script = "import sys; from quorumlab.sim_core.ledger.tables import all_tables; all_tables(); print(*sys.modules)"
    assert b"numba" not in subprocess.check_output([sys.executable, "-c", script]).split()

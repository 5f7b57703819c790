"""Shared fixtures: small configurations, temporary ledgers and real data."""

from __future__ import annotations

import atexit
import gc
import os
import signal
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import psutil
import pytest
from hypothesis import settings
from hypothesis.internal.conjecture import providers
from threadpoolctl import threadpool_limits

from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.traffic.datasets import DATASETS
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder, decode
from quorumlab.sim_core.runs.planning.plan import run_key
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate
from tests.support.commands import warm
from tests.support.commands.library_caches import install_caches
from tests.support.commands.program import PrefectServer, Program
from tests.support.network.cases import small_config
from tests.support.network.real_data import FOLDER, data_set
from tests.support.services.postgres import HOW_TO_INSTALL, Postgres, find_programs, postgres_server

# Background jobs ignore SIGINT, and nohup ignores SIGHUP. The programs under test must not inherit that.
for number in (signal.SIGINT, getattr(signal, "SIGHUP", signal.SIGINT)):
    if signal.getsignal(number) is signal.SIG_IGN:
        signal.signal(number, lambda *_: None)

# As after activating the environment. Tests run models such as `python m.py`, and Debian has no `python`.
os.environ["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])

# Prefect reads it when it is first imported, and a busy machine takes longer than its 20 s.
os.environ.setdefault("PREFECT_SERVER_EPHEMERAL_STARTUP_TIMEOUT_SECONDS", "180")

# As in the program: with all libraries loaded, collecting garbage would take a tenth of the time.
gc.set_threshold(100_000, 20, 20)
# Also as in the program: idle threads of OpenBLAS spin, and slow down the other tests.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
threadpool_limits(1, "blas")
install_caches()
# `profile=edge` lowers the priority of its process for good, which would starve all later tests.
if hasattr(os, "nice"):
    os.nice = lambda _, nice=os.nice: nice(0)

# Subprocesses inject the faults listed in QUORUMLAB_FAULT.
SITE = str(Path(__file__).parent / "support/faults/startup")
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [SITE, os.environ.get("PYTHONPATH")]))

# `pytest --hypothesis-profile=explore` tries more than the fixed examples.
settings.register_profile("repeat", deadline=None, derandomize=True, database=None, max_examples=50)
settings.register_profile("explore", deadline=None, max_examples=2_000, database=None)
settings.load_profile("repeat")
# Hypothesis would parse every imported module for constants. That is slow, and makes the examples
# depend on which other tests have run.
providers.is_local_module_file = lambda _: False


def pytest_sessionstart() -> None:
    warm.USUAL.update(os.environ)


def pytest_collection_finish() -> None:
    gc.freeze()  # modules and tests stay, so no collection of garbage needs to visit them


def pytest_unconfigure() -> None:
    atexit.register(gc.freeze)  # the last one would take seconds


@pytest.fixture(scope="module", autouse=True)
def _few_neighbours(tmp_path_factory: pytest.TempPathFactory) -> None:
    """pytest keeps a link to each folder that it has deleted, and a run links all its neighbours."""
    for link in tmp_path_factory.getbasetemp().glob("*current"):
        if link.is_symlink():
            link.unlink()


@pytest.fixture(scope="session")
def make_config() -> Callable[..., NetworkConfig]:
    """Return a factory for small configurations with two campaigns."""

    def make(**groups: Any) -> NetworkConfig:
        return small_config(**groups)

    return make


@pytest.fixture(scope="session")
def make_model(make_config: Callable[..., NetworkConfig]) -> Callable[..., Any]:
    """Return a factory for small models."""
    # Mesa takes seconds to import, and all workers wait until xdist has read this file.
    from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel

    def make(*, seed: int = 1, replicate: int = 0, **groups: Any) -> NetworkModel:
        return NetworkModel(make_config(**groups), seed=seed, replicates=[replicate])

    return make


@pytest.fixture(scope="session")
def make_spec(make_config: Callable[..., NetworkConfig]) -> Callable[..., RunSpec]:
    """Return a factory for run specifications."""

    def make(
        *,
        seed: int = 1,
        replicate: int = 0,
        detail: str = "decisions",
        checkpoint_every: int = 4,
        **groups: Any,
    ) -> RunSpec:
        config = make_config(**groups)
        return RunSpec(
            run_key=run_key(config, seed, replicate),
            config=config,
            seed=seed,
            replicate=replicate,
            detail=detail,
            checkpoint_every=checkpoint_every,
        )

    return make


@pytest.fixture
def open_ledger(tmp_path: Path) -> Iterator[Callable[..., Ledger]]:
    """Return a function that opens this test's ledger as a new driver."""
    opened: list[Ledger] = []

    def make() -> Ledger:
        engine = open_engine(tmp_path / "ledger.db")
        opened.append(Ledger(engine, CheckpointFolder(tmp_path / "checkpoints")))
        return opened[-1]

    yield make
    for ledger in opened:
        ledger.engine.dispose()


@pytest.fixture
def ledger(open_ledger: Callable[..., Ledger]) -> Ledger:
    """Return an empty ledger."""
    return open_ledger()


@pytest.fixture(scope="session")
def register() -> Callable[..., None]:
    """Return a function that writes an experiment and its planned runs, a point per run."""

    def write(ledger: Ledger, *specs: RunSpec, name: str = "experiment") -> None:
        experiment = Experiment(
            name=name,
            key="0" * 64,
            state="running",
            config={},
            points=[],
            environment={},
            created_at=1.0,
            updated_at=2.0,
        )
        ledger.register(experiment, list(enumerate(specs)))

    return write


@pytest.fixture(scope="session")
def execute() -> Callable[..., list[Segment]]:
    """Return a function that claims, resumes and commits a run, and returns its segments."""

    def run(ledger: Ledger, spec: RunSpec, name: str = "experiment") -> list[Segment]:
        (claim,) = ledger.claim(name, [spec]).claims
        step, head, checkpoint = 0, None, None
        if claim.checkpoints:
            checkpoint = ledger._checkpoints.read(claim.checkpoints[0])
            saved = decode(checkpoint, spec.run_key, spec.model)
            step, head = saved.step, saved.head.hex()
        if step != claim.steps:
            claim = ledger.branch(claim, spec, step, head)
        segments = list(simulate(replace(spec, detail=claim.detail), checkpoint))
        for segment in segments:
            ledger.commit(claim, segment)
        return segments

    return run


@pytest.fixture(scope="session")
def data_folder() -> Path:
    """Return the folder of the real data, for tests that need every public data set."""
    for name in DATASETS:
        data_set(name)
    return FOLDER


@pytest.fixture(scope="session")
def _shared_prefect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PrefectServer]:
    server = PrefectServer(tmp_path_factory.mktemp("prefect"))
    try:
        server.start()
        yield server
    finally:
        server.kill()


@pytest.fixture(scope="module")
def prefect_api(_shared_prefect: PrefectServer) -> Iterator[str]:
    """Return the address of a Prefect server that all programs of the session may use.

    An idle server takes 5 % of a core, so it sleeps during the modules that do not need it.
    """
    process = psutil.Process(_shared_prefect.process.pid)
    process.resume()
    yield _shared_prefect.url
    process.suspend()


@pytest.fixture
def program(tmp_path: Path, prefect_api: str) -> Iterator[Program]:
    """Return the real program in a folder of its own, on the session's Prefect server."""
    made = Program(tmp_path, {"PREFECT_API_URL": prefect_api})
    yield made
    made.stop_all()


@pytest.fixture(scope="session")
def postgres() -> Iterator[Postgres]:
    """Return the PostgreSQL server that the tests of a session share."""
    yield from _postgres()


@pytest.fixture(scope="module")
def own_postgres() -> Iterator[Postgres]:
    """Return a PostgreSQL server whose roles and rules a module may change."""
    yield from _postgres()


def _postgres() -> Iterator[Postgres]:
    """Yield a server; where it is not installed tests skip, and fail where CI=true."""
    programs = find_programs()
    if programs is None:
        if os.environ.get("CI") == "true":
            pytest.fail(HOW_TO_INSTALL)
        pytest.skip(HOW_TO_INSTALL)
    with postgres_server(programs) as server:
        yield server

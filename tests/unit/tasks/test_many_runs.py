"""Until the last run is stored, memory and work grow no faster than a million runs allow."""

import gc
import hashlib
import json
import tracemalloc
from collections import Counter, deque

import pytest
from rich.console import Console

from quorumlab.flows.recovery.replay import find_run
from quorumlab.flows.stored.plan import spec_of
from quorumlab.flows.terminal.progress import Terminal
from quorumlab.sim_core.ledger import experiments, run_queries
from quorumlab.sim_core.ledger.database import engine
from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.tasks.execution.orchestrator import Orchestrator
from quorumlab.tasks.execution.progress.workload import Workload
from quorumlab.tasks.execution.scheduling.early_failure import EarlyFailure
from quorumlab.tasks.execution.scheduling.schedule import Schedule
from quorumlab.tasks.mlflow.live.tally import Tally
from quorumlab.tasks.session import open_session
from quorumlab.tasks.stages.plan import plan_experiment
from quorumlab.tasks.stages.register import register
from quorumlab.tasks.stages.simulate import simulate
from tests.support.own_models.batched_walk import RandomWalk

POINTS = [Point(label=f"drift-{n}", settings={"walk": {"drift": n}}) for n in range(4)]


@pytest.fixture(autouse=True)
def _walk_in_small_parts(monkeypatch):
    monkeypatch.setitem(registry.loaded, RandomWalk.name, RandomWalk())
    for module in (experiments, run_queries):
        monkeypatch.setattr(module, "KEYS_AT_ONCE", 10)


def walks(workspace, replicates):
    return registry.experiment_config(
        {
            "model": RandomWalk.name,
            "workspace": str(workspace / str(replicates)),
            "simulation": {"steps": 1},
            "experiment": {"name": "walks", "replicates": replicates, "seed": 7},
            "executor": {"kind": "inline"},
            "monitoring": {"enabled": False},
        }
    )


@pytest.fixture
def traced_bytes():
    """Return a function for the bytes that have been allocated since, and are still in use."""

    def in_use():
        gc.collect(1)
        return tracemalloc.get_traced_memory()[0]

    tracemalloc.start()
    yield in_use
    tracemalloc.stop()


def test_key_of_a_run_is_the_hash_of_its_settings_replicate_and_seed(tmp_path):
    spec = plan_experiment(walks(tmp_path, 100_000), POINTS).runs[-1].spec
    hashed = {
        "config": spec.identity,
        "model": spec.model.version(),
        "replicate": 99_999,
        "seed": 7,
    }
    text = json.dumps(hashed, sort_keys=True, separators=(",", ":"))
    assert spec.run_key == hashlib.sha256(text.encode()).hexdigest()


def test_runs_that_wait_take_no_memory(tmp_path, traced_bytes):
    def prepared(replicates):
        plan, terminal = (
            plan_experiment(walks(tmp_path, replicates), POINTS),
            Terminal(Console(quiet=True)),
        )
        terminal.planned(plan, {})
        points = plan.runs.by_point
        return plan, terminal, Schedule(points, 2), Workload(points), EarlyFailure(points)

    prepared(1)
    before, (_, _, waiting, *_others) = traced_bytes(), prepared(100_000)
    assert len(waiting) == 400_000
    assert traced_bytes() - before < 400_000


def test_terminal_forgets_the_runs_that_have_ended(tmp_path, traced_bytes):
    plan, terminal = plan_experiment(walks(tmp_path, 250), POINTS), Terminal(Console(quiet=True))
    terminal.planned(plan, {})
    before = traced_bytes()
    for _, spec in plan.runs:
        terminal.handed_out(spec, 0)
        terminal.ended(spec.run_key, None)
    assert traced_bytes() - before < 10 * len(plan.runs)


def test_orchestrator_that_keeps_its_batches_keeps_no_runs(tmp_path):
    kept = []

    class Keeping(Orchestrator):
        def submit(self, batch, context):
            kept.append(batch)
            return super().submit(batch, context)

    config = walks(tmp_path, 2)
    with open_session("walks", config) as session:
        simulate(session, register(session, plan_experiment(config, POINTS)), Keeping())
    assert {len(batch.specs) for batch in kept} == {0}


def test_database_works_in_proportion_to_the_runs(tmp_path, monkeypatch):
    """A statement for each part that went through all runs would make it sixteen times as much."""
    instructions = Counter()

    def count_instructions(connection, _seconds):
        connection.connection.driver_connection.set_progress_handler(count, 10)

    def count():
        instructions[stage, replicates] += 1

    monkeypatch.setattr(engine, "_set_clock", count_instructions)
    for replicates in (15, 60):
        config, stage = walks(tmp_path, replicates), "open"
        plan = plan_experiment(config, POINTS)
        with open_session("walks", config) as session:
            ledger, last = session.ledger, plan.runs[-1].spec
            stage = "register"
            register(session, plan)
            stage = "simulate"
            effort = simulate(session, plan)
            stage = "resume"
            assert not simulate(session, register(session, plan)).executions
            stage = "tally"
            tally = Tally(ledger, "walks", has_means=True)
            assert tally.read([]) == [0, 1, 2, 3]
            stage = "each run"
            deque(run_queries.each_run(ledger, "walks"), maxlen=0)
            stage = "replay"
            assert (
                spec_of(ledger, find_run(ledger, last.run_key[:12])[1].run_key).identity
                == last.identity
            )
        assert tally.states == {"finished": 4 * replicates}
        assert len(effort.executions) == 4 * replicates
        assert len(set(map(id, effort.executions.values()))) <= len(effort.batches)
    for stage in ("register", "simulate", "resume", "tally", "each run", "replay"):
        assert 0 < instructions[stage, 60] < 4.5 * instructions[stage, 15], stage

"""Time components of quorumlab in this process, and time reference work to compare them with.

The reference for a simulation is the time that NumPy takes to draw as many random numbers as the
simulation uses.
"""

from __future__ import annotations

from collections import deque
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial

import numpy as np

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.speed.benchmarks.samples import seconds_of
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.runs.worker.batch import Job, simulate_jobs
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.system.machine.operating_system import usable_processors

FEATURES = 8


def simulate_replicates(replicates: int, nodes: int, flows: int, steps: int, per: int = 1) -> float:
    """Return the mean time to simulate one replicate, in milliseconds, divided by `per`.

    Args:
        replicates: the number of replicates of the built-in model to simulate.
        nodes: the number of nodes in the network.
        flows: the number of flows per node.
        steps: the number of steps in each run.
        per: the divisor. Pass the number of steps to get the time per step.
    """
    jobs = _jobs(replicates, nodes, flows, steps)
    return 1e3 * seconds_of(deque, simulate_jobs(jobs), 0) / replicates / per


@cache
def _jobs(replicates: int, nodes: int, flows: int, steps: int) -> list[Job]:
    size = {"nodes": nodes, "flows_per_node": flows, "steps": steps}
    config, _ = compose_experiment(
        ["model=network", *(f"simulation.{key}={value}" for key, value in size.items())]
    )
    part = config.model_part()
    return [(RunSpec(f"{number:064x}", part, 1, number), None) for number in range(replicates)]


def draw(replicates: int, nodes: int, flows: int, steps: int, per: int = 1) -> float:
    """Return how many milliseconds NumPy takes to draw the normal variates for one replicate.

    Args:
        replicates: the number of replicates to draw for.
        nodes: the number of nodes in the network.
        flows: the number of flows per node.
        steps: the number of steps in each run.
        per: a divisor of the result. Pass the number of steps to get the time per step.
    """
    rng = np.random.default_rng(1)
    out = np.empty(nodes * flows * FEATURES, dtype=np.float32)
    draws = (rng.standard_normal(out=out, dtype=np.float32) for _ in range(replicates * steps))
    return 1e3 * seconds_of(deque, draws, 0) / replicates / per


def draw_on_all_processors(runs: int) -> float:
    """Return the seconds that all processors take to draw the normal variates for `runs` runs.

    Each run has 50 nodes, 20 flows per node and 50 steps.
    """
    n_workers = usable_processors()
    shares = [runs // n_workers] * n_workers
    with ThreadPoolExecutor(n_workers) as pool:
        return seconds_of(lambda: list(pool.map(lambda share: draw(share, 50, 20, 50), shares)))


def use_ledger(what: str) -> float:
    """Return the time of a ledger operation in milliseconds.

    If `what` is "insert", this is the median time to insert 1,000 rows. If it is "query", this is
    the 95th percentile of the time that a query takes while rows are being inserted.
    """
    from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
    from quorumlab.sim_core.built_in.engine.entries import VOTE, make_entries
    from quorumlab.sim_core.ledger.database.engine import open_engine
    from quorumlab.sim_core.ledger.store import Ledger
    from quorumlab.sim_core.ledger.stored_runs.rows import insert_entries
    from quorumlab.sim_core.runs.checkpoints import CheckpointFolder

    n = np.arange(1_000)
    votes = make_entries(VOTE, 1_000, step=n // 50, proposal=n // 50, node=n % 50, ballot=1)

    def insert(run: int) -> None:
        with ledger.engine.begin() as connection:
            insert_entries(connection, ENTRY_TABLES["vote"], [(run, votes)])

    with TemporaryFolder() as folder, ThreadPoolExecutor(1) as pool:
        engine = open_engine(folder / "ledger.db")
        ledger = Ledger(engine, CheckpointFolder(folder / "checkpoints"))
        writing = pool.map(partial(seconds_of, insert), range(50))
        n_queries = 100 if what == "query" else 0
        queries = [seconds_of(ledger.row_counts, {0: 1}) for _ in range(n_queries)]
        inserted = list(writing)
        ledger.dispose()
    return 1e3 * float(np.percentile(queries, 95) if queries else np.median(inserted))

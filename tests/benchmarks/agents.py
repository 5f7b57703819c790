"""Processor time of Mesa agents beside the engine: `python -m tests.benchmarks.agents`.

Both make one network with the same settings and step it, without a ledger on disk.
"""

import time
from functools import partial

from rich.console import Console

from quorumlab.flows.environment import workspace_folder
from quorumlab.flows.speed.benchmarks.measuring import Case
from quorumlab.flows.speed.benchmarks.running import benchmark
from quorumlab.flows.speed.benchmarks.samples import measure_here
from quorumlab.mesa import AnomalyModel
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from tests.support.anomaly.agreement import engine_config

STEPS = 50
LIARS = 0.2


def agents(nodes):
    return AnomalyModel(nodes, LIARS, rng=1)


def engine(nodes):
    return SimulatedNetwork(engine_config({"nodes": nodes, "liars": LIARS}, STEPS), seed=1)


def step_ms(make, nodes):
    """Return the processor's milliseconds per step, with the start of the network."""
    start = time.process_time()
    model = make(nodes)
    for _ in range(STEPS):
        model.step()
    return 1e3 * (time.process_time() - start) / STEPS


def case(make, nodes, reference=None):
    sample = partial(measure_here, step_ms, make, nodes)
    return Case(
        f"{make.__name__}_{nodes}", "ms/step", sample, reference, partial(step_ms, make, 50)
    )


CASES = tuple(case(agents, nodes, case(engine, nodes)) for nodes in (50, 1_000))

if __name__ == "__main__":
    benchmark(CASES, workspace_folder(), Console(), repeat=3)

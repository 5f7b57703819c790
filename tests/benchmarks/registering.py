"""Time to register a sweep in a new PostgreSQL ledger: `python -m tests.benchmarks.registering`.

The last figure is the ratio between 100,000 and 10,000 runs, which is 10 if the time grows linearly.
A new ledger has no statistics, so PostgreSQL may choose other plans than in a used one.
"""

import tempfile
import time
from contextlib import chdir
from pathlib import Path
from statistics import median

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.settings import PostgresLedger
from quorumlab.tasks.stages.plan import plan_experiment
from tests.support.services.postgres import find_programs, postgres_server

PARAMETERS = ", ".join(f"parameter_{number}=0.5" for number in range(16))
MODEL = f"def simulate({PARAMETERS}, seed=0):\n    return {{'y': seed % 7}}\n"


def seconds_to_register(server, n_runs):
    overrides = ["model=external", "program=model.py:simulate", f"experiment.replicates={n_runs}"]
    plan = plan_experiment(*compose_experiment(overrides))
    engine = open_engine(Path("unused"), PostgresLedger(url=server.create()))
    experiment = Experiment(
        name="sweep",
        key=plan.key,
        state="running",
        config={},
        points=[],
        environment={},
        created_at=1.0,
        updated_at=1.0,
    )
    began = time.perf_counter()
    Ledger(engine, CheckpointFolder(Path("files"))).register(experiment, plan.runs)
    seconds = time.perf_counter() - began
    engine.dispose()
    return seconds


def main():
    ratios = []
    with (
        tempfile.TemporaryDirectory() as folder,
        chdir(folder),
        postgres_server(find_programs()) as server,
    ):
        Path("model.py").write_text(MODEL)
        for _ in range(3):
            small = seconds_to_register(server, 10_000)
            large = seconds_to_register(server, 100_000)
            print(f"10,000 runs: {small:.1f} s; 100,000 runs: {large:.1f} s", flush=True)
            ratios.append(large / small)
    print(f"ratio {median(ratios):.1f}")


if __name__ == "__main__":
    main()

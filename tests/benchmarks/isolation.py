"""What a fork adds to a run of a user's model: `python -m tests.benchmarks.isolation`.

The cost is the difference between a case and its reference, which has `isolation=none`.
"""

import tempfile
from collections import deque
from contextlib import chdir
from functools import partial
from pathlib import Path

from rich.console import Console

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.flows.environment import workspace_folder
from quorumlab.flows.speed.benchmarks.measuring import Case
from quorumlab.flows.speed.benchmarks.running import benchmark
from quorumlab.flows.speed.benchmarks.samples import measure_here, seconds_of
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.simulate import simulate

RUNS = 200
MODELS = {
    "function": "def run(seed):\n    return seed",
    "mesa": "import mesa\ndef run(seed):\n    return mesa.Model(rng=seed).random.random()",
}


def run_ms(source, isolation):
    """Return the milliseconds of a run, without the import."""
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder, chdir(folder):
        Path("model.py").write_text(source)
        overrides = [f"isolation={isolation}", f"workspace={folder}/workspace"]
        plan = plan_runs(*compose_experiment([*choose_model("model.py:run"), *overrides]))
        runs = (list(simulate(plan.runs[0].spec)) for _ in range(RUNS + 1))
        next(runs)
        return 1e3 * seconds_of(deque, runs, 0) / RUNS


CASES = tuple(
    Case(
        f"{name}_fork",
        "ms/run",
        partial(measure_here, run_ms, source, "fork"),
        Case(f"{name}_none", "ms/run", partial(measure_here, run_ms, source, "none")),
    )
    for name, source in MODELS.items()
)

if __name__ == "__main__":
    benchmark(CASES, workspace_folder(), Console())

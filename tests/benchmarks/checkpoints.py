"""What default checkpoints cost a Mesa model: `python -m tests.benchmarks.checkpoints [SECONDS ...]`.

Each time is of the first run in a new workspace. Use an idle machine.
"""

import sys
import tempfile
from contextlib import chdir
from pathlib import Path
from statistics import median

from tests.support.commands.projects import run

MODEL = "mesa.examples.advanced.pd_grid.model:PdGrid"
ROUNDS = 3


def measure(steps, checkpoints):
    """Return the seconds of a run, and whether it left a checkpoint."""
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        outcome = run(MODEL, f"simulation.steps={steps}", f"checkpoints={checkpoints}")
        return outcome.results.all_runs.stored[0].wall_seconds, any(
            Path("workspace").glob("checkpoints/*")
        )


def main(durations):
    step_seconds = measure(100, "false")[0] / 100
    for duration in durations:
        steps = max(1, round(duration / step_seconds))
        pairs = [(measure(steps, "null"), measure(steps, "false")) for _ in range(ROUNDS)]
        ratios = [default / without for (default, _), (without, _) in pairs]
        print(
            f"{duration:g} s, {steps} steps: default / none = {median(ratios):.3f} "
            f"({min(ratios):.3f} to {max(ratios):.3f}); checkpoints taken: {pairs[0][0][1]}"
        )


if __name__ == "__main__":
    main([float(word) for word in sys.argv[1:]] or [1, 60])

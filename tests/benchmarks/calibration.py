"""Print the accuracy of calibrations: python -m tests.benchmarks.calibration DATA_FOLDER

With pyABC installed, it also gets the first task, with as many runs.
"""

import sys
import tempfile
from importlib.util import find_spec
from pathlib import Path

import numpy as np

from tests.support.calibration import curves, sbibm
from tests.support.calibration.fitting import CASES, TOTALS, coverage, coverage_of_totals


def with_pyabc(observed, seed):
    """Return 10,000 draws for two_moons from pyABC's defaults, smoothed by its own kernel."""
    import pyabc

    np.random.seed(seed)  # noqa: NPY002, TID251 - pyABC has no other way
    rng = np.random.default_rng(seed)
    prior = pyabc.Distribution(a=pyabc.RV("uniform", -1, 2), b=pyabc.RV("uniform", -1, 2))
    search = pyabc.ABCSMC(
        lambda p: {"x": sbibm.two_moons(np.array([[p["a"], p["b"]]]), rng)[0]},
        prior,
        pyabc.AdaptivePNormDistance(p=2),
        population_size=100,
        transitions=pyabc.LocalTransition(),
        sampler=pyabc.SingleCoreSampler(),
    )
    with tempfile.TemporaryDirectory() as folder:
        search.new(f"sqlite:///{folder}/abc.db", {"x": observed})
        history = search.run(max_total_nr_simulations=10_000)
        print(f"pyABC has used {history.total_nr_simulations:,} runs")
        kernel = pyabc.LocalTransition(k_fraction=0.1, scaling=0.1)
        kernel.fit(*history.get_distribution())
    return kernel.rvs(10_000)[["a", "b"]].to_numpy(dtype=float)


def main(folder):
    for task, published in sbibm.PUBLISHED.items():
        scores, others = [], []
        for number in (1, 2, 3):
            observed, reference = sbibm.observation(folder, task, number)
            scores.append(sbibm.score(sbibm.posterior(task, observed, number), reference))
            if task == "two_moons" and find_spec("pyabc"):
                others.append(sbibm.score(with_pyabc(observed, number), reference))
        text = f"{task}: {np.mean(scores):.3f} {np.round(scores, 3)}; published {published}"
        print(text + (f"; pyABC {np.mean(others):.3f}" if others else ""), flush=True)
    for case in CASES:
        print(f"{case}: coverage, width {coverage(case, 200, 2000)}", flush=True)
    for series in TOTALS:
        print(f"{series}: coverage {coverage_of_totals(series, 200, 2000)}", flush=True)
    print(f"fitted sd: coverage {curves.coverage(200, 2000)}", flush=True)
    for name in curves.CURVES:
        for sd in (1, 0.05):
            print(f"{name}, sd {sd}: widths {curves.widths(name, sd)[1].round(2)}", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]))

"""A worker of `executor=processes`: simulates jobs and streams the results back.

    python -P -m quorumlab.tasks.execution.worker_process DESCRIPTOR NICE [LOG]

Keep the imports few, so that workers stay small and start fast.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence

from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.tasks.execution.serving import serve
from quorumlab.tasks.monitoring.logs import LogTarget, open_log
from quorumlab.tasks.monitoring.profilers import simulate_with_profilers

UNUSED = ("scipy.linalg.cython_blas", "scipy.linalg.cython_lapack")
"""Numba imports these for linear algebra, which no kernel uses. They take 17 MB."""


def main(argv: Sequence[str]) -> None:
    """Serve the socket until the driver closes it."""
    log = LogTarget.model_validate_json(argv[2]) if argv[2:] else None
    with open_log(log, is_worker=True):
        serve(argv, _simulate, _can_wait)


def _simulate(jobs: Sequence[Job]) -> Iterator[Item]:
    if not jobs[0][0].model.has_series:  # the built-in model
        load_numba_without_scipy()
    return simulate_with_profilers(jobs)


def load_numba_without_scipy() -> None:
    """Hide SciPy while Numba loads. Other code can still import it afterwards."""
    absent = [name for name in UNUSED if name not in sys.modules]
    sys.modules |= dict.fromkeys(absent)  # type: ignore[arg-type]  # None: not to be found
    try:
        import numba.np.arraymath  # noqa: F401 - else loaded by the first kernel
    finally:
        for name in absent:
            del sys.modules[name]


def _can_wait(item: Item) -> bool:
    """Return whether an item is small, and no later step depends on its being safe."""
    return isinstance(item, Segment) and item.checkpoint is None and not item.has_files


if __name__ == "__main__":
    main(sys.argv[1:])

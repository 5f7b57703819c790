"""A model may run parallel code or open a socket while it is imported."""

import numpy as np
import pytest

from tests.support.commands.projects import ran, shared_project
from tests.support.own_models.without_ledger import SEEDS

FILES = {
    "with_numba.py": """
        import numba, numpy as np

        @numba.njit(parallel=True)
        def total(x):
            s = 0.0
            for i in numba.prange(len(x)):
                s += x[i]
            return s

        total(np.ones(4))

        def run(seed=0):
            return total(np.random.default_rng(seed).random(1000))
    """,
    "with_socket.py": """
        import socket

        near, far = socket.socketpair()

        def run(seed=0):
            near.send(b"x")
            return {"waiting": len(far.recv(100, socket.MSG_PEEK)), "seed": seed}
    """,
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_parallel_numba_code_that_ran_at_import():
    found = ran("--model", "with_numba.py:run", "check_seed=false", "experiment.replicates=1")
    assert found.values("result") == pytest.approx(
        [np.random.default_rng(SEEDS[0]).random(1000).sum()]
    )
    assert found.warnings == []


def test_socket_that_was_opened_at_import_is_not_shared():
    found = ran("--model", "with_socket.py:run")
    assert (found.values("waiting"), found.warnings) == ([1, 1], [])

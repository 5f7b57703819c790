"""`collect.file` reads the files of NumPy, and refuses formats that it cannot read."""

from io import BytesIO

import numpy as np
import pytest

from quorumlab.flows.python.reading.load_results import load
from quorumlab.sim_core.model_process.reading.numpy_files import numpy_arrays
from tests.support.commands.projects import attempt, ran, write

MODEL = """
    import numpy as np

    def simulate(seed=0):
        np.savez_compressed("result.npz", size=2 * np.arange(4), total=2 + seed, grid=np.eye(2))
        np.save("curve.npy", [1, seed, 3])
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})


def test_archive_is_read_like_a_returned_dictionary():
    done = ran(
        "--model", "m.py:simulate", "collect.file=result.npz", "experiment.seeds=[1,2]", name="e"
    )
    assert done.warnings == []
    assert done.values("total") == [3, 4]
    results = load("e")
    assert list(results.steps["size"]) == [0, 2, 4, 6] * 2
    assert done.runs[0]["details"]["arrays"].keys() == {"grid"}


def test_single_array_is_read_like_a_returned_one():
    done = ran(
        "--model", "m.py:simulate", "collect.file=curve.npy", "experiment.seeds=[7,8]", name="e"
    )
    assert done.warnings == []
    assert list(load("e").steps["result"]) == [1, 7, 3, 1, 8, 3]


def test_pickles_are_not_loaded():
    np.savez(file := BytesIO(), config={"rate": 2})
    with pytest.raises(ValueError, match="it has Python objects"):
        numpy_arrays(file.getvalue())


def test_unreadable_format_is_refused_before_the_runs():
    done = attempt("--model", "m.py:simulate", "collect.file=result.pkl")
    assert "quorumlab cannot read a file .pkl" in done.err
    assert "simulating" not in done.out + done.err

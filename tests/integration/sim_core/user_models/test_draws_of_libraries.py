"""A library may draw a random number when it is imported, as Rich does. That is no part of a run."""

import random

import pytest

from tests.support.commands.projects import ran, write

pytestmark = pytest.mark.cold_models

MODEL = """
import os, random
import styles

IMPORTED_BY = os.getpid()
{line}

def simulate():
    return {{"drawn": random.random(), "imports": int(os.getpid() == IMPORTED_BY)}}
"""


@pytest.mark.parametrize(
    ("line", "isolation", "place", "n_imports"),
    [
        ("", "fork", 0, 0),
        ("", "process", 0, 1),
        ("OWN = styles.draw()", "fork", 1, 1),
        ("random.seed(7)", "fork", 0, 1),
    ],
)
def test_only_own_draws_count(tmp_path, monkeypatch, line, isolation, place, n_imports):
    library = "import random\nID, draw = random.getrandbits(24), random.random"
    write({tmp_path / "site-packages/styles.py": library})
    write({tmp_path / "project/model.py": MODEL.format(line=line)})
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"))
    settings = f"isolation={isolation}", "experiment.seeds=[3,4]", "check_seed=false"
    done = ran("--model", "model.py:simulate", *settings)
    by_hand = [[rng.random(), rng.random()][place] for rng in map(random.Random, (3, 4))]
    assert done.values("drawn") == by_hand
    assert done.values("imports") == [n_imports] * 2

"""No two generators of a run give the same stream. The expected values come from theory."""

import random
import sys
from statistics import mean

import numpy as np
import pytest

from quorumlab.sim_core.runs.simulate import simulate
from tests.support.commands.projects import first_run
from tests.support.own_models.without_ledger import SEEDS, Project, warnings_of

pytestmark = pytest.mark.cold_models

CLINIC = """
import random
import mesa

class Clinic(mesa.Model):
    def __init__(self, minutes=0.8{parameter}):
        {start}
        self.minutes, self.wait, self.waits = minutes, 0.0, []

    def step(self):
        for _ in range(2000):
            gap, treatment = self.random.expovariate(1), random.uniform(0, 2 * self.minutes)
            self.wait = max(0.0, self.wait + treatment - gap)
            self.waits.append(self.wait)

    def metrics(self):
        return {{"wait": sum(self.waits) / len(self.waits)}}
"""
STARTS = {
    "Passes": (", seed=None", "super().__init__(rng=seed)"),
    "TakesNone": ("", "super().__init__()"),
    "SeedsGlobal": (", seed=None", "super().__init__(); random.seed(seed)"),
}
MESA = "".join(
    CLINIC.format(parameter=parameter, start=start).replace("Clinic", name)
    for name, (parameter, start) in STARTS.items()
)
MESA += """
def draws_first():
    early = [random.random() for _ in range(50)]
    model = mesa.Model()
    return len({*early} & {model.random.random() for _ in range(50)})

def only_its_own():
    return mesa.Model().random.random()

def only_the_global_one():
    return random.random()
"""
PLAIN = """
import random
from dataclasses import dataclass
import numpy as np

def queue(seed=0):
    arrivals, wait, total = random.Random(seed), 0.0, 0.0
    for _ in range(200_000):
        wait = max(0.0, wait + random.expovariate(1.25) - arrivals.expovariate(1.0))
        total += wait
    return total / 200_000

def correlation(seed=0):
    return np.corrcoef(np.random.RandomState(seed).normal(size=5000), np.random.normal(size=5000))[0, 1]

def own(seed=0):
    return {"python": random.Random(seed).random(), "numpy": np.random.default_rng(seed).random()}

def unseeded():
    return {"python": random.random(), "numpy": np.random.random()}

@dataclass(frozen=True)
class Times:
    seed: int

def two_objects(arrivals: Times = Times(1), service: Times = Times(2)):
    return {"arrivals": arrivals.seed, "service": service.seed}

def alternatives(seed=None, rng=None, prng=None):
    return {"seed": seed, "rng": rng, "prng": prng}
"""
NUMBA = """
import random
import numba, numpy as np

@numba.njit
def reseed(seed):
    np.random.seed(seed)

@numba.njit
def draws():
    return np.random.random(), random.random()

@numba.njit
def normal():
    return np.random.normal()

def streams():
    drawn = [*draws(), random.random(), np.random.random()]
    return {"first": drawn[0], "different": len(set(drawn))}

class Claims:
    def __init__(self, seed=0):
        reseed(seed)
        self.day, self.loss = 0, 0.0

    def step(self):
        self.day += 1
        self.loss += normal() if self.day % 10 == 3 else 0

    def metrics(self):
        return {"loss": self.loss}
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    files = {"clinic.py": MESA, "plain.py": PLAIN, "compiled.py": NUMBA}
    return Project(tmp_path_factory.mktemp("streams"), files)


def results(runs):
    return [run.metrics["result"] for run in runs]


@pytest.mark.nightly
@pytest.mark.parametrize("name", STARTS)
def test_mesa_queue_with_two_generators_waits_as_theory_says(project, name):
    """Pollaczek and Khinchine: the mean of the squared treatment over twice the idle share."""
    for minutes in (0.5, 0.8):
        runs = project.runs(
            f"clinic.py:{name}", f"parameters.minutes={minutes}", "simulation.steps=100"
        )
        expected = (4 * minutes**2 / 3) / (2 * (1 - minutes))
        assert mean(run.metrics["wait"] for run in runs) == pytest.approx(expected, rel=0.06)


def test_queue_and_correlation_of_plain_functions(project):
    assert mean(results(project.runs("plain.py:queue"))) == pytest.approx(3.2, rel=0.06)
    assert results(project.runs("plain.py:correlation")) == pytest.approx([0, 0], abs=0.05)


def test_mesa_model_that_is_made_after_global_draws_does_not_repeat_them(project):
    assert results(project.runs("clinic.py:draws_first")) == [0, 0]


def test_models_with_one_kind_of_generator_keep_their_numbers(project):
    of_python = [random.Random(seed).random() for seed in SEEDS]
    for name in ("only_its_own", "only_the_global_one"):
        assert results(project.runs(f"clinic.py:{name}")) == of_python
    for name, kind in (("own", np.random.default_rng), ("unseeded", np.random.RandomState)):
        expected = [
            {"python": x, "numpy": kind(seed).random()}
            for x, seed in zip(of_python, SEEDS, strict=True)
        ]
        assert [run.metrics for run in project.runs(f"plain.py:{name}")] == expected


def test_further_seed_parameter_gets_its_own_value_unless_it_is_set(project):
    runs = project.runs("plain.py:two_objects")
    assert [run.metrics["arrivals"] for run in runs] == list(SEEDS)
    assert len({value for run in runs for value in run.metrics.values()}) == 4
    for choice in ("parameters.service.seed=2", "seed_parameter=arrivals.seed"):
        assert project.run("plain.py:two_objects", choice).metrics["service"] == 2
    assert project.run("plain.py:alternatives").metrics == {
        "seed": None,
        "rng": SEEDS[0],
        "prng": None,
    }


def test_numba_is_seeded_apart_from_the_other_generators(project):
    one, other = project.runs("compiled.py:streams", is_checked=True)
    assert (one.details["reproducible"], warnings_of(one)) == (True, "")
    assert one.metrics["different"] == other.metrics["different"] == 4
    assert one.metrics["first"] != other.metrics["first"]


@pytest.mark.nightly
def test_numba_resumes_with_its_generator_and_its_pending_normal_value(project, monkeypatch):
    """Numba's generator gives the numbers of NumPy's `RandomState`."""
    monkeypatch.chdir(project.folder)
    spec = first_run("compiled.py:Claims", "checkpoint.every=10", "simulation.steps=40")
    *_, last = simulate(spec, next(simulate(spec)).checkpoint)
    assert warnings_of(last) == ""
    assert last.metrics["loss"] == pytest.approx(
        np.random.RandomState(SEEDS[0]).normal(size=4).sum()
    )


def test_module_with_the_name_of_a_library_is_left_alone(tmp_path):
    files = {"numba.py": "RATE = 2", "m.py": "import numba\ndef f(): return numba.RATE"}
    assert Project(tmp_path, files, sys.executable).run("m.py:f").metrics == {"result": 2}

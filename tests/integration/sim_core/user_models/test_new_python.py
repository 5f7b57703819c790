"""Models in the style of Python 3.14: unevaluated annotations, t-strings, `except A, B:`, forkserver."""

import random
import sys

import pytest

from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.own_models.killed_models import check_resumes
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS

TOP = """
import enum
import random
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence
    from decimal import Decimal
"""
MODELS = """
def rate_of(text: Sequence[str]) -> Decimal:
    try:
        return float(text)
    except TypeError, ValueError:
        return t"{len(text)} letters".values[0]

def queue(ward: Ward, sizes: Sequence[int] = (1, 2), seed: Decimal = 0) -> Sequence[float]:
    return {"y": ward.beds * sum(ward.shifts) * rate_of("ab") + random.Random(seed).random()}

def policy(rule: Rule | None = None, seed: Decimal = 0) -> Sequence[float]:
    return {"y": rule.pace + random.Random(seed).random()}

@dataclass
class Ward:
    beds: int = 1
    shifts: Sequence[int] = field(default_factory=lambda: (1, 2))
    next: Ward | None = None

class Rule(NamedTuple):
    pace: int = 1
    sizes: Sequence[int] = ()

class Walk:
    history: Sequence[float]
    mood: Mood | None

    def __init__(self, pace: Decimal = 1, seed: Decimal = 0):
        self.random, self.pace, self.x, self.mood = random.Random(seed), pace, 0.0, None

    def step(self) -> Sequence[int]:
        self.x += self.pace * self.random.random() * (10 if self.mood is Mood.WILD else 1)

    def metrics(self) -> Sequence[float]:
        return {"x": self.x}

class Mood(enum.Enum):
    WILD = 1

class Saved(Walk):
    def save(self) -> Sequence[int]:
        return repr((self.x, self.random.getstate())).encode()

    def load(self, state: Sequence[int]):
        self.x, generator = eval(state)
        self.random.setstate(generator)

class Local(Walk):
    def __init__(self, seed: Decimal = 0):
        super().__init__(1, seed)

        class Part:
            size: Decimal = 2

            def grown(self, by: Decimal) -> Part:
                return self.size + by

        @dataclass
        class Share:
            of: Sequence[Share] = ()
            size: Decimal | None = 2

        def double(x: Decimal) -> Decimal:
            return Share().size * x

        self.part, self.double, self.label = Part(), double, t"pace {self.pace:>3}"

    def step(self):
        self.x += self.double(self.part.grown(self.random.random())) + self.label.values[0]
"""
HELPERS = """
def twice(model: Sequence[float], pace: Decimal) -> Decimal:
    return 2 * model.x + pace
"""
CHANGES = """
def speed_up(model: Sequence[float], factor: Decimal) -> Decimal:
    model.pace *= factor
"""
SCRIPT = """
BEDS: Decimal = 2
total: Sequence[float]

def load(beds: Decimal) -> Decimal:
    try:
        return t"{beds}".values[0] * 3
    except TypeError, ValueError:
        return 0

print("y:", load(BEDS))
"""
POOL = """
import multiprocessing

BEDS = 1

def load(ward):
    return ward * BEDS

if __name__ == "__main__":
    with multiprocessing.Pool(1) as pool:
        print("y:", sum(pool.map(load, [1, 2])))
"""
FILES = {
    "pool.py": POOL,
    "m.py": MODELS,
    "seen.py": HELPERS,
    "changes.py": CHANGES,
    "script.py": SCRIPT,
}
WALK = "--model", "m.py:Walk", "simulation.steps=2"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {name: TOP + text for name, text in FILES.items()}):
        yield


def walked(*paces):
    generators = map(random.Random, SEEDS)
    return [sum(pace * each.random() for pace in paces) for each in generators]


@pytest.mark.parametrize(
    ("words", "metric", "expected"),
    [
        pytest.param(("--model", "m.py:queue", "parameters.ward.beds=2"), "y", [12 + x for x in walked(1)], id="data class"),
        pytest.param(("--model", "m.py:policy", "parameters.rule.pace=2"), "y", [2 + x for x in walked(1)], id="named tuple"),
        pytest.param((*WALK, "collect.reporters=seen.py"), "twice", [2 * x + 1 for x in walked(1, 1)], id="reporter"),
        pytest.param((*WALK, "intervention.step=1", "intervention.apply=changes.py:speed_up", "intervention.factor=3"), "x", walked(1, 3), id="intervention"),
        pytest.param((*WALK, "intervention.step=1", "intervention.mood=WILD"), "x", walked(1, 10), id="enum"),
        pytest.param(("--model", "script.py", "parameters.BEDS=5"), "y", [15, 15], id="script"),
    ],
)  # fmt: skip
def test_model_and_its_script_give_the_numbers_of_a_direct_call(words, metric, expected):
    found = ran(*words)
    assert (found.values(metric), found.warnings) == (pytest.approx(expected), [])
    assert numbers_of_script(found.runs[-1]) == stored_numbers(found.runs[-1])


def test_reporter_with_an_unknown_parameter_is_refused_with_its_signature():
    done = attempt("--model", "m.py:Local", "simulation.steps=1", "collect.reporters=seen.py")
    assert (done.code, "pace: Decimal" in done.err, "rename it to _twice" in done.err) == (
        2,
        True,
        True,
    ), done


@pytest.mark.parametrize("model", ["Walk", "Saved", "Local"])
def test_killed_model_resumes(model):
    check_resumes(f"m.py:{model}", sys.executable)


@pytest.mark.nightly_except("reimport")
@pytest.mark.parametrize("isolation", ["reimport", "none", "fork"])
def test_pool_of_a_script_has_the_constants_of_its_own_run(isolation):
    words = "parameters.BEDS=1,5", f"isolation={isolation}", "experiment.replicates=1"
    found = ran("-m", "--model", "pool.py", *words, "check_seed=false", "fresh=true")
    assert found.values("y") == [3, 15]

"""Draw a model: a type of result, the sizes of its points, its seeds, and whether it is a script."""

from __future__ import annotations

import inspect
import random
from dataclasses import dataclass

import numpy as np

from tests.support.results_oracle.returned import FORMS, IMPORTS, Form
from tests.support.results_oracle.stepped import STEPPED, STEPS, Stepped

KINDS = FORMS | STEPPED
SMALL = (0, 1, 2, 5, 19)
LARGE = (20, 21, 195, 199, 200, 201, 1_000)
"""Releases have changed a result's form above 20 states and 200 rows. Each run adds 0 or 1 to its size."""
FUNCTION = """
def simulate(size=1, seed=0):
    rng = np.random.default_rng(seed)
    return {{"x": {build}(rng, size + int(rng.integers(2))), "other": rng.random()}}
"""
SCRIPT = """
size = 1
seed = 0
rng = np.random.default_rng(seed)
x = {build}(rng, size + int(rng.integers(2)))
other = rng.random()
"""


@dataclass(frozen=True)
class Case:
    name: str
    sizes: tuple[int, ...]
    """The first is small."""
    seeds: tuple[int, ...]
    is_script: bool

    @property
    def kind(self) -> Form | Stepped:
        return KINDS[self.name]

    @property
    def source(self) -> str:
        kind = self.kind
        if isinstance(kind, Stepped):
            library = "import mesa\n" if kind.model.__base__ is not object else ""
            return f"{IMPORTS}{library}\n{inspect.getsource(kind.model)}"
        call = (SCRIPT if self.is_script else FUNCTION).format(build=kind.build.__name__)
        return f"{IMPORTS}\n{inspect.getsource(kind.build)}\n{call}"

    @property
    def words(self) -> list[str]:
        """What names the model, whose file is `model.py`."""
        if isinstance(self.kind, Stepped):
            return ["--model", f"model.py:{self.kind.model.__name__}", f"simulation.steps={STEPS}"]
        if self.is_script:
            return ["--model", "model.py", "collect.attributes=[x,other]"]
        return ["--model", "model.py:simulate"]

    def by_hand(self, size: int, seed: int) -> object:
        """Return the value of `x`, or the table of a model that takes steps."""
        if isinstance(self.kind, Stepped):
            return self.kind.by_hand(size, seed)
        rng = np.random.default_rng(seed)
        return self.kind.build(rng, size + int(rng.integers(2)))


def drawn_case(seed: int, name: str | None = None) -> Case:
    """Consecutive seeds take the types in turn."""
    rng = random.Random(seed)
    name = name or list(KINDS)[seed % len(KINDS)]
    least = getattr(KINDS[name], "least", 0)
    small = rng.sample([size for size in SMALL if size >= least], 2)
    sizes = (*small, *rng.sample(LARGE, 2))
    return Case(name, sizes, tuple(rng.sample(range(1, 10**6), 4)), rng.random() < 0.25)

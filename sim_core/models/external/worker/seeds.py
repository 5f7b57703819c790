"""Seed the generators that a model uses without being handed a seed."""

from __future__ import annotations

import functools
import hashlib
import importlib
import inspect
import random
import sys
from collections.abc import Collection
from typing import Any

from .hooks import when_imported

SEED_FUNCTIONS = {"ciw": "seed", "torch": "manual_seed", "random": "seed", "numpy.random": "seed"}
"""Modules with a global generator, and their function that seeds it."""
FIRST_SEED = 2_718_281_828
"""Seed of the import that describes a model. Models set small ones themselves."""
GENERATORS = {
    "numpy": ("numpy.random", "default_rng"),
    "random_state": ("numpy.random", "RandomState"),
    "random": ("random", "Random"),
}


def seed_as(kind: str, seed: int) -> Any:
    """Return the seed, or a generator of the kind that `seed_type` names."""
    if kind not in GENERATORS:
        return seed
    module, name = GENERATORS[kind]
    return getattr(importlib.import_module(module), name)(seed)


def state_of(name: str) -> str:
    """Return a hash of the state of a loaded module's global generator."""
    return hashlib.sha256(repr(_state(name)).encode()).hexdigest()


def _state(name: str) -> object:
    module = sys.modules[name]
    if name == "numpy.random":
        _, key, *position = module.get_state()
        return key.tobytes(), position
    if name == "torch":
        return module.get_rng_state().tolist()
    if name == "ciw":
        return module.rng.bit_generator.state if hasattr(module, "rng") else None
    return module.getstate()


class Seeds:
    """The global generators of this process, also those of libraries that are imported later."""

    def __init__(self) -> None:
        self.seed, self._n_models = FIRST_SEED, 0
        self._states: dict[str, str] = {}
        for name in SEED_FUNCTIONS:
            when_imported(name, self._add)
        when_imported("mesa.model", self._seed_mesa)

    def _add(self, module: Any) -> None:
        if function := getattr(module, SEED_FUNCTIONS[module.__name__], None):
            function(self.seed)
            self._states[module.__name__] = state_of(module.__name__)

    def start(self, seed: int, keep: Collection[str] = ()) -> None:
        """Seed the generators of all modules but those in `keep`."""
        self.seed, self._n_models = seed, 0
        for name in self._states:
            if name not in keep:
                getattr(sys.modules[name], SEED_FUNCTIONS[name])(seed)

    def used(self) -> dict[str, str]:
        """Return the state of each generator that has changed since it was first seeded."""
        states = {name: state_of(name) for name in self._states}
        return {name: state for name, state in states.items() if state != self._states[name]}

    def after_import(self, used: dict[str, str]) -> None:
        """Seed the generators again, except those that the import has drawn from with this seed.

        `used` has the states after an import with another seed. The same state now means that the
        code sets a constant seed, which would make all replicates equal.
        """
        drawn = [name for name in self._states if name in used and state_of(name) != used[name]]
        self.start(self.seed, keep=drawn)

    def _next_model(self) -> int:
        """Return the run's seed for its first Mesa model, and other seeds for further ones."""
        self._n_models += 1
        if self._n_models == 1:
            return self.seed
        return random.Random(f"{self.seed}:{self._n_models}").getrandbits(32)  # noqa: S311 # nosec B311

    def _seed_mesa(self, module: Any) -> None:
        """Give a seed to Mesa models that would take one from the operating system."""
        base = module.Model
        initialise, create = base.__init__, base.__new__

        @functools.wraps(initialise)
        def since_mesa_3(model: Any, *arguments: Any, **keywords: Any) -> None:
            seed, scenario = self._next_model(), keywords.get("scenario")
            if keywords.get("seed") is None and keywords.get("rng") is None:
                if scenario is None or inspect.isclass(scenario):
                    keywords["rng"] = seed
                elif scenario.rng is None:
                    scenario.rng = seed
            initialise(model, *arguments, **keywords)

        def before_mesa_3(cls: Any, *arguments: Any, **keywords: Any) -> Any:
            seed, state = self._next_model(), random.getstate()
            model = create(cls, *arguments, **keywords)
            # Mesa 2 draws a seed from the global generator, which is seeded.
            if keywords.get("seed") is None and random.getstate() == state:
                return create(cls, *arguments, **dict(keywords, seed=seed))
            return model

        if "rng" in inspect.signature(initialise).parameters:
            base.__init__ = since_mesa_3
        elif "__new__" in vars(base):
            base.__new__ = staticmethod(before_mesa_3)

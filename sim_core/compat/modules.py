"""Modules of the first release, as views of today's."""

from __future__ import annotations

from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, spec_from_file_location
from types import ModuleType
from typing import Any

from quorumlab.sim_core.compat.plugins import old_base_class

_NETWORK = "sim_core.network"
_SETTINGS = ("", ".communication", ".detectors", ".protocol", ".traffic")
MOVED = {
    "flows": ["flows.api"],
    "flows.api": ["flows.api"],
    "flows.cli": ["flows.cli.main"],
    "sim_core": [],
    "sim_core.adversaries": [f"{_NETWORK}.adversaries"],
    "sim_core.adversaries.strategies": [f"{_NETWORK}.adversaries"],
    "sim_core.agents": ["sim_core.models.network.mesa_view"],
    "sim_core.config": [
        "sim_core.schema",
        *(f"{_NETWORK}.settings{part}" for part in _SETTINGS),
        "sim_core.config.experiment",
        "sim_core.config.design",
        "sim_core.config.ledger",
        "sim_core.models.network.model",
    ],
    "sim_core.consensus": [f"{_NETWORK}.consensus"],
    "sim_core.consensus.rules": [f"{_NETWORK}.consensus"],
    "sim_core.detectors": [f"{_NETWORK}.detectors", f"{_NETWORK}.detectors.base"],
    "sim_core.detectors.base": [f"{_NETWORK}.detectors.base"],
    "sim_core.errors": ["sim_core.errors"],
    "sim_core.model": ["sim_core.models.network.mesa_view"],
    "sim_core.network": [f"{_NETWORK}.topology", f"{_NETWORK}.dissemination"],
    "sim_core.plugins": ["sim_core.plugins"],
    "sim_core.randomness": [f"{_NETWORK}.random_streams"],
    "sim_core.traffic": [f"{_NETWORK}.traffic", f"{_NETWORK}.traffic.base"],
    "sim_core.traffic.base": [f"{_NETWORK}.traffic.base"],
}
"""Each old module, and the modules below `quorumlab` that have its names now."""
RENAMED = {
    "CheckpointUnwritten": "FileWriteError",
    "ExperimentConfig": "NetworkExperiment",
    "FileUnwritten": "FileWriteError",
    "Honest": "Adversary",
    "ModelConfig": "NetworkConfig",
    "Stationary": "Detector",
    "Unavailable": "ServiceUnavailable",
}
PROGRAMS = {"flows.register": "quorumlab.flows.services.register"}
"""Modules that are run with `python -m`."""
REMOVED = {
    "sim_core.contracts": "To check a plug-in, run an experiment with it, then `quorumlab verify` and "
    "`quorumlab replay`. The contract tests are in tests/unit/contracts of quorumlab's source",
}


def spec_of(name: str) -> ModuleSpec | None:
    """Return how to load an old module; None if it was never public.

    Raises:
        ImportError: it was removed.
    """
    if name in REMOVED:
        raise ImportError(f"{name} was removed. {REMOVED[name]}", name=name)
    if name in PROGRAMS and (program := find_spec(PROGRAMS[name])):
        return spec_from_file_location(name, program.origin)
    return ModuleSpec(name, _ViewLoader(), is_package=True) if name in MOVED else None


class _ViewLoader(Loader):
    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return _View(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        """Do nothing: a view imports when it is asked for a name."""


class _View(ModuleType):
    __quorumlab_alias__ = True

    def __getattr__(self, name: str) -> Any:
        modules = (import_module(f"quorumlab.{each}") for each in MOVED[self.__name__])
        if name == "__all__":
            names = {each for module in modules for each in vars(module) if each[0] != "_"}
            return sorted(names | {old for old, new in RENAMED.items() if new in names})
        if f"{self.__name__}.{name}" in MOVED:
            return import_module(f"{self.__name__}.{name}")
        current = RENAMED.get(name, name)
        for module in () if name.startswith("__") else modules:
            if hasattr(module, current):
                found = getattr(module, current)
                return old_base_class(found) if isinstance(found, type) else found
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")

"""Batch experiments for simulations.

from quorumlab import run

done = run("simulation.nodes=50", points={"honest": [], "poisoned": ["adversary=poisoner"]})
done.means["f1"]

This module also has what a plug-in model needs. The other public modules are `stages`,
`capabilities`, `network` and `mesa`.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec

    from quorumlab.flows.python.api import Results, calibrate, experiments, load, optimise, run
    from quorumlab.sim_core.errors import UserError
    from quorumlab.sim_core.metrics.meanings import Direction, Metric
    from quorumlab.sim_core.model_interface.model import Model, Note
    from quorumlab.sim_core.model_interface.simulation import (
        ExecutionOptions,
        Progress,
        Replicate,
        Simulation,
    )
    from quorumlab.sim_core.model_interface.step_model import StepModel
    from quorumlab.sim_core.schema import (
        Frozen,
        ModelSettings,
        Positive,
        PositiveShare,
        Share,
        StepsSection,
    )

__all__ = [
    "Direction",
    "ExecutionOptions",
    "Frozen",
    "Metric",
    "Model",
    "ModelSettings",
    "Note",
    "Positive",
    "PositiveShare",
    "Progress",
    "Replicate",
    "Results",
    "Share",
    "Simulation",
    "StepModel",
    "StepsSection",
    "UserError",
    "calibrate",
    "experiments",
    "load",
    "optimise",
    "run",
]
_HOMES = {
    "flows.python.api": ["Results", "calibrate", "experiments", "load", "optimise", "run"],
    "sim_core.errors": ["UserError"],
    "sim_core.metrics.meanings": ["Direction", "Metric"],
    "sim_core.model_interface.model": ["Model", "Note"],
    "sim_core.model_interface.simulation": [
        "ExecutionOptions",
        "Progress",
        "Replicate",
        "Simulation",
    ],
    "sim_core.model_interface.step_model": ["StepModel"],
    "sim_core.schema": [
        "Frozen",
        "ModelSettings",
        "Positive",
        "PositiveShare",
        "Share",
        "StepsSection",
    ],
}
"""Where each public name is defined. It is imported on first use, so that commands start quickly."""


def __getattr__(name: str) -> Any:
    home = next((module for module, names in _HOMES.items() if name in names), None)
    if home is None:
        raise AttributeError(f"module 'quorumlab' has no attribute {name!r}")
    if not home.startswith("flows"):  # the nodes of a cluster do not get `flows`
        return getattr(import_module(f"quorumlab.{home}"), name)
    from quorumlab.flows.extras import explain_missing_extra
    from quorumlab.sim_core.system.machine.operating_system import expect_unix

    expect_unix(f"quorumlab.{name}")
    with explain_missing_extra(f"quorumlab.{name}"):
        return getattr(import_module(f"quorumlab.{home}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})


class _MovedModuleFinder:
    """Finds a module of an earlier release, if today's package has no code of that name.

    It comes before Python's own finder. After `git pull`, a folder that has moved stays behind with its
    `__pycache__`, and Python would import that as an empty package.
    """

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, *_: object
    ) -> ModuleSpec | None:
        if not name.startswith("quorumlab."):
            return None
        found = PathFinder.find_spec(name, path)
        if found is not None and found.origin is not None:
            return None
        from quorumlab.sim_core.compat.modules import spec_of

        return spec_of(name)


sys.meta_path.insert(0, _MovedModuleFinder())

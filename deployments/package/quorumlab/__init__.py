"""Run a simulation with many settings and seeds, and see how the results depend on them.

Example::

    import random

    import quorumlab


    def shop(tills=1, seed=0):
        return {"wait": random.Random(seed).expovariate(tills)}


    results = quorumlab.run(model=shop, parameters={"tills": [1, 2, 3]})
    results.means["wait"]

`run`, `optimise` and `calibrate` start experiments, and `load` reads a stored one. The errors that
these functions raise on purpose are subclasses of `QuorumlabError`.

This module also has the base classes for plug-in models. The other public modules are `stages`,
`capabilities`, `network` and `mesa`.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorumlab.flows.python.api import calibrate, optimise, run
    from quorumlab.flows.python.reading.load_results import experiments, load
    from quorumlab.flows.python.reading.results import Results
    from quorumlab.sim_core.errors import QuorumlabError, RunFailed, ServiceUnavailable, UserError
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
    from quorumlab.sim_core.settings.metrics.meanings import Direction, Metric

    __version__: str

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
    "QuorumlabError",
    "Replicate",
    "Results",
    "RunFailed",
    "ServiceUnavailable",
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
    "flows.python.api": ["calibrate", "optimise", "run"],
    "flows.python.reading.load_results": ["experiments", "load"],
    "flows.python.reading.results": ["Results"],
    "sim_core.errors": ["QuorumlabError", "RunFailed", "ServiceUnavailable", "UserError"],
    "sim_core.settings.metrics.meanings": ["Direction", "Metric"],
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
"""The module that defines each public name. A name is imported on first use, so that commands start quickly."""


def __getattr__(name: str) -> Any:
    if name == "__version__":
        return import_module("importlib.metadata").version("quorumlab")
    home = next((module for module, names in _HOMES.items() if name in names), None)
    if home is None:
        raise AttributeError(f"module 'quorumlab' has no attribute {name!r}")
    return getattr(import_module(f"quorumlab.{home}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__, "__version__"})

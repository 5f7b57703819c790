"""Measure the arrays and large dictionaries that a run would store (`model_process/reading/kept_data.py`).

A model with steps shows them after a few steps. A function shows them only at its end, so its trial costs
a whole run. It is therefore made only where the data could be large and the run is one of several.
"""

from __future__ import annotations

from collections.abc import Callable

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.model_process.protocol import KEEP_KEY
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.user_models.binding.trials.reporters import short_request
from quorumlab.sim_core.user_models.process.pool import described, loaded_model_of
from quorumlab.sim_core.user_models.settings.external import ExternalSettings

LOG = BothLoggers("quorumlab.experiment")
MANY_RUNS = 100
"""With fewer runs, a model without NumPy could not make enough data within the time of a trial."""


def may_have_data(settings: ExternalSettings, n_runs: int) -> bool:
    """Return whether a trial is worth its time."""
    binding = settings.binding
    collect = settings.collect
    if binding is None or not (binding.is_python and settings.stamp) or collect.keep == ():
        return False
    is_named = bool(collect.attributes or collect.reporters)
    if binding.kind == "script" and not is_named:
        return False
    if binding.kind == "steps" and not is_named and binding.source not in ("metrics", "step"):
        return False
    if collect.keep or n_runs >= MANY_RUNS:
        return True
    return n_runs > 1 and bool(described(loaded_model_of(settings)).get("may_use_numpy"))


def data_sizes(settings: ExternalSettings, poll: Callable[[], None]) -> dict[str, int] | None:
    """Return the bytes of a run's data by name, or None if the trial fails.

    Raises:
        ConfigurationError: `collect.keep` names something that the run does not have.
    """
    loaded = loaded_model_of(settings)
    described(loaded)
    try:
        return loaded.answer(short_request(settings, loaded), poll).get("data_bytes", {})
    except ModelFailed as error:
        if str(error).startswith(f"{KEEP_KEY}: "):
            problem = str(error).removeprefix(f"{KEEP_KEY}: ")
            raise ConfigurationError(problem, key=KEEP_KEY) from error
        LOG.info("the arrays are not measured ahead: %s", error)  # the runs say why they fail
        return None

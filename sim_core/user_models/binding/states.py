"""Decide whether the runs of a stepped class count their agents in each state.

The extra `states` of the binding switches the counting on (`model_process/reading/categories.py`).
A model gets it only if a trial finds a variable of agents that is an enum or one of a few strings.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.user_models.binding.trials.first_steps import shows_states
from quorumlab.sim_core.user_models.binding.trials.memory import Trials
from quorumlab.sim_core.user_models.process.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.process.request import binding_of
from quorumlab.sim_core.user_models.settings.external import ExternalSettings

STATES = "states"
AGENT_REPORTERS = frozenset({"agent_reporters", "agenttype_reporters"})


def with_states(
    settings: ExternalSettings, loaded: LoadedModel, experiment: Mapping[str, Any], trials: Trials
) -> ExternalSettings:
    """Return settings with the extra `states`, if the model needs it.

    `binder.py` calls this after `detected`.
    """
    binding = binding_of(settings)
    if binding.kind != "steps" or not _has_states(settings, loaded, experiment, trials):
        return settings
    return settings.model_copy(update={"binding": binding.with_extra(STATES)})


def _has_states(
    settings: ExternalSettings, loaded: LoadedModel, experiment: Mapping[str, Any], trials: Trials
) -> bool:
    """Ask the trial of the binding if it can tell, and otherwise make a trial where agents are read."""
    trial = binding_of(settings).trial
    if trial is not None and trial.failure is not None:
        return False
    # The binding's trial may be that of another experiment, which has named other attributes.
    if any("." in name for name in settings.collect.attributes):
        return shows_states(settings, loaded, experiment, trials)
    if trial is not None and trial.has_states is not None:
        return trial.has_states
    has_reporters = not AGENT_REPORTERS.isdisjoint(loaded.description["words"])
    return has_reporters and shows_states(settings, loaded, experiment, trials)

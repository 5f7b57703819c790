"""Decide whether the runs of a stepped class count their agents in each state.

Releases up to 0.6.0 stored no such counts. A run with further series has another hash chain, so it
needs another key than a stored run without them. The correction `states` gives it that key, and
switches the counting on (`model_process/reading/categories.py`). To keep the keys of all other models,
the correction is made only if a trial finds a variable of agents that is an enum or one of a few
strings.

An experiment that has begun without the counts goes on without them, because its runs must all have
the same metrics. `replay` and `reproduce` use the stored binding, and so get the stored series.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.user_models.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.request import binding_of
from quorumlab.sim_core.user_models.settings import ExternalSettings, name_of
from quorumlab.sim_core.user_models.trials.first_steps import shows_states

STATES = "states"
AGENT_REPORTERS = frozenset({"agent_reporters", "agenttype_reporters"})


def with_states(
    settings: ExternalSettings, loaded: LoadedModel, experiment: Mapping[str, Any]
) -> ExternalSettings:
    """Return settings with the correction `states`, if the model needs it.

    `External.complete` (`model.py`) calls this after `detected`.
    """
    # Imported here, because workers need no database.
    from quorumlab.sim_core.user_models.reuse import stored_corrections

    binding = binding_of(settings)
    if binding.kind != "steps" or not _has_states(settings, loaded, experiment):
        return settings
    name = experiment.get("experiment", {}).get("name")
    version = loaded.checkout.version
    stored = stored_corrections(version, name_of(settings.program), name) if name else None
    if stored is not None and STATES not in stored:
        return settings
    binding = binding.model_copy(update={"corrections": (*binding.corrections, STATES)})
    return settings.model_copy(update={"binding": binding})


def _has_states(
    settings: ExternalSettings, loaded: LoadedModel, experiment: Mapping[str, Any]
) -> bool:
    """Ask the trial of the binding if it can tell, and otherwise make a trial where agents are read."""
    trial = binding_of(settings).trial
    if trial is not None and trial.failure is not None:
        return False
    # The binding's trial may be that of another experiment, which has named other attributes.
    if any("." in name for name in settings.collect.attributes):
        return shows_states(settings, loaded, experiment)
    if trial is not None and trial.has_states is not None:
        return trial.has_states
    has_reporters = not AGENT_REPORTERS.isdisjoint(loaded.description["words"])
    return has_reporters and shows_states(settings, loaded, experiment)

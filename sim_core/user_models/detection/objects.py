"""Find the seeds inside the objects that a Python call passes as parameters.

With `parameters={"config": Config(seed=3)}`, the settings have only a label for the object. So the model's
process makes the object once, and lists the integers in it. The model is not called.
"""

from __future__ import annotations

import logging

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.model_interface.planning_cache import current_planning_cache
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.binding import LIKE_A_SEED, warning_fields
from quorumlab.sim_core.user_models.detection.seeds import has_usual_name
from quorumlab.sim_core.user_models.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.parameters import LITERAL, takes_text
from quorumlab.sim_core.user_models.request import binding_of
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.user_models.trials.first_steps import first_steps

LOG = logging.getLogger("quorumlab.experiment")
MAX_TRIALS = 20
"""A trial may need a new interpreter, and the objects of a long sweep are much alike."""


def with_seeds_in_objects(settings: ExternalSettings, loaded: LoadedModel) -> ExternalSettings:
    """Return settings whose binding has a warning if an object among the parameters holds a seed."""
    binding = binding_of(settings)
    labels = {
        name: settings.parameters.get(name)
        for name, maker in settings.classes.items()
        if takes_text(maker) and maker != LITERAL
    }
    is_declared = settings.seed_parameter or settings.further_seeds is not None
    if not labels or is_declared or binding.kind in ("script", "command", "program"):
        return settings
    tried: dict[str, list[str]] = current_planning_cache().once(f"objects {settings.frozen}", dict)
    key = repr(labels)
    if key not in tried and len(tried) < MAX_TRIALS:
        tried[key] = [path for path in _seeds(settings, loaded) if path.partition(".")[0] in labels]
    if not tried.get(key):
        return settings
    doubt = Doubt(
        "seed-in-object",
        "All replicates share the seed in {subjects}, so intervals and p-values leave out the "
        "randomness that comes from it",
        tuple(tried[key]),
        "To give each replicate its own, run a function that has a parameter `seed`, puts that "
        "into the object, and calls your model. Pass 'seed_parameter=seed' with it.",
    )
    binding = binding.model_copy(update=warning_fields([*binding.doubts, doubt]))
    return settings.model_copy(update={"binding": binding})


def _seeds(settings: ExternalSettings, loaded: LoadedModel) -> list[str]:
    try:
        found = first_steps("objects", settings, loaded, lambda: None)["found"]
    except ModelFailed as error:
        LOG.info(
            "the parameters are not searched for seeds: %s", error
        )  # the runs say why they fail
        return []
    return [p for p in found if has_usual_name(p) or LIKE_A_SEED.fullmatch(p.rpartition(".")[2])]

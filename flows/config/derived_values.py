"""Keep the interpolations that must follow values which are set after Hydra has composed.

Hydra resolves an interpolation once. But a design, a search or a draw sets its values later, without
Hydra. For example, with `parameters.staff=${parameters.tills}`, a run that draws 3 tills must also get
a staff of 3, and not the number that Hydra saw.

1. `interpolations_in` adds the texts of the model's interpolations to its settings, in the field
   `interpolations`, with the values outside the model's sections that they refer to.
2. `sim_core.runs.derived` applies those texts whenever a value is set. It can only follow plain
   references and formulas, and `why_composed` says why a key needs Hydra instead.
3. `with_needed_interpolations` finally drops the texts that follow no drawn or searched key. The field
   is part of the run keys, so a value must give the same key whether it was typed or interpolated.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from quorumlab.flows.config.project_files import leaves
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.derived import (
    ABSENT,
    INTERPOLATIONS,
    Values,
    following,
    is_plain,
    is_within,
    only_following,
    overlap,
    part_at,
    sources_in,
)
from quorumlab.sim_core.runs.plan import Point

WITHOUT_EFFECT = {"workspace", "resources"}
"""Settings of a model that change no result."""


def interpolations_in(model: str, unresolved: Values, resolve: Callable[[], Values]) -> Values:
    """Return the field `interpolations` for a model's settings, with all that they use; or nothing."""
    own = _sections_of(model)
    if not (used := _used_by(own, texts_in(unresolved))):
        return {}
    sources = {source for each in used.items() for source in sources_in(*each)}
    outside = [key for key in sorted(sources | used.keys()) if key and not is_within(key, own)]
    resolved = resolve() if outside else {}
    context = {key: value for key in outside if (value := part_at(resolved, key)) is not ABSENT}
    return {INTERPOLATIONS: {"texts": used, "context": context}}


def texts_in(unresolved: Mapping[str, Any]) -> dict[str, str]:
    """Return the values that have an interpolation, by their dotted keys."""
    return {key: v for key, v in leaves(unresolved) if isinstance(v, str) and "${" in v}


def _sections_of(model: str) -> set[str]:
    return load_model(model).settings.model_fields.keys() - WITHOUT_EFFECT


def _used_by(keys: set[str], texts: Mapping[str, str]) -> dict[str, str]:
    """Return the interpolations of some keys and sections, and those that they depend on."""
    found = {key: text for key, text in texts.items() if overlap([key], keys)}
    wider = keys.union(*(sources_in(*each) for each in found.items()))
    return found if wider == keys else _used_by(wider, texts)


def why_composed(settings: Mapping[str, Any], key: str) -> str | None:
    """Return why only Hydra can set a key, and what else to do. None if `with_values` can."""
    texts = settings.get(INTERPOLATIONS, {}).get("texts", {})
    early = {"simulation.steps"}
    if settings["model"] == "external":  # these decide how the model is loaded and called
        early = _sections_of("external") - {"parameters", "intervention"}
    for follower, text in following(texts, [key]).items():
        start = f"{follower} is {text}"
        if overlap([follower], early):
            return f"{start}, but must be known before the runs are planned. Give it a fixed value"
        if not is_plain(text) or "" in sources_in(follower, text):
            return (
                f"{start}. Use only plain references there, such as ${{{key}}}, and ${{calc:...}}"
            )
        if (
            is_within(follower, _sections_of(settings["model"]))
            and part_at(settings, follower) is ABSENT
        ):
            return f"{start}, under a name with a dot. Rename it"
        if isinstance(part_at(settings, follower), dict):
            return f"{start}, which is a whole section. Refer to each of its values instead"
    return None


def with_needed_interpolations(
    config: ExperimentConfig, points: Sequence[Point]
) -> tuple[ExperimentConfig, list[Point]]:
    """Keep only the interpolations of values that are drawn or searched for. Run keys contain them.

    Raises:
        ConfigurationError: a value cannot follow such a key.
    """
    keys = [*config.drawn_keys, *config.optimise.factors]
    base = config.model_dump(mode="json")
    of_base = {} if points else needed_interpolations(base, keys)
    found = []
    for point in points:
        settings = {key: part for key, part in point.settings.items() if key != INTERPOLATIONS}
        if own := needed_interpolations(base | point.settings, keys):
            settings[INTERPOLATIONS] = own
        derived = tuple((base | point.settings).get(INTERPOLATIONS, {}).get("texts", {}).items())
        found.append(point.model_copy(update={"settings": settings, "derived": derived}))
    return config.model_copy(update={INTERPOLATIONS: of_base}), found


def needed_interpolations(settings: Mapping[str, Any], keys: Collection[str]) -> Values:
    """Return the part of the field `interpolations` that follows some keys.

    Raises:
        ConfigurationError: a value cannot follow one of them.
    """
    needed = only_following(settings.get(INTERPOLATIONS, {}), keys)
    for key in keys if needed else ():
        if reason := why_composed({**settings, INTERPOLATIONS: needed}, key):
            raise ConfigurationError(
                f"{key} cannot be drawn or searched for, because {reason}, or sweep with -m"
            )
    return needed

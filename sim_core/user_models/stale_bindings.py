"""Keep apart the runs of points that were stored with the binding of another point.

Up to 0.7.0, a design or a search over a key such as `stop_when` replaced that key, but left the
binding as it was. Its runs ignored the value, and yet got the key of a run that follows it. So if a
workspace has such a point, the same settings get the correction `rebound` there, and with it new keys.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.planning_cache import current_planning_cache
from quorumlab.sim_core.user_models.request import binding_of
from quorumlab.sim_core.user_models.settings import ExternalSettings, name_of
from quorumlab.sim_core.versions.version import Version

REBOUND = "rebound"
KEYS = {"stop_when", "seed_type", "seed_parameter", "collect"}


def with_rebinding(settings: ExternalSettings, version: Version) -> ExternalSettings:
    """Return settings with the correction `rebound`, if a stored point has ignored one of them.

    `External.complete` (`model.py`) calls this after `detected`.
    """
    from quorumlab.sim_core.user_models.reuse import stored_points  # workers need no database

    declared = _declared(settings.model_dump(include=KEYS))
    if not declared:
        return settings
    program = name_of(settings.program)
    ignored = current_planning_cache().once(
        f"ignored settings {version.code} {program}",
        lambda: {item for point in stored_points(version, program) for item in _ignored(point)},
    )
    if ignored.isdisjoint(declared.items()):
        return settings
    binding = binding_of(settings)
    binding = binding.model_copy(update={"corrections": (*binding.corrections, REBOUND)})
    return settings.model_copy(update={"binding": binding})


def expect_own_binding(settings: ExternalSettings) -> None:
    """Check that the binding follows the settings.

    Raises:
        ConfigurationError: an earlier release has stored the point with another binding.
    """
    values = {key: getattr(settings, key) for key in KEYS}
    values |= {"collect": vars(settings.collect), "binding": vars(binding_of(settings))}
    for key, value in _ignored(values):
        raise ConfigurationError(
            f"an earlier release has ignored {key}={value} at a point, so this experiment cannot be "
            "continued. Run a sweep or a design over that key instead"
        )


def _declared(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings that replace a guess of the binding."""
    declared = {key: values.get(key) for key in sorted(KEYS - {"collect"})}
    declared["collect.again"] = (values.get("collect") or {}).get("again")
    return {key: value for key, value in declared.items() if value is not None}


def _ignored(values: Mapping[str, Any]) -> list[tuple[str, Any]]:
    """Return the keys and values of the settings that their binding contradicts."""
    binding = values.get("binding")
    if not binding:
        return []
    bound = {**binding, "collect.again": bool(binding.get("read_again"))}
    return [(key, value) for key, value in _declared(values).items() if bound.get(key) != value]

"""A small test network, and the settings variants that contract tests cover."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Literal, get_args, get_origin

from quorumlab.sim_core.built_in.engine.plugins import built_in
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.schema import Frozen

SMALL: dict[str, Any] = {
    "simulation": {"nodes": 8, "flows_per_node": 10, "steps": 12},
    "traffic": {
        "kind": "synthetic",
        "warmup_flows": 64,
        "campaigns": [
            {
                "family": "port_scan",
                "start": 2,
                "duration": 6,
                "node_share": 0.5,
                "flow_share": 0.5,
                "intensity": 3.0,
            },
            {"family": "exfiltration", "start": 5, "duration": 5, "flow_share": 0.4},
        ],
    },
}
"""A network with attacks and decisions within a few steps."""
SHORT: dict[str, dict[str, Any]] = {
    "half_space_trees": {"window": 60},
    "isolation_forest": {"window": 60, "trees": 20, "refit_every": 2},
    "ecod": {"window": 60},
}
"""Settings that fill windows and build trees within a few steps."""


def merged(base: dict[str, Any], changes: dict[str, Any]) -> dict[str, Any]:
    """Return `base` with `changes`; a group of another kind replaces the one in the base."""
    result = dict(base)
    for key, value in changes.items():
        old = result.get(key)
        result[key] = value
        if isinstance(old, dict) and isinstance(value, dict):
            kind = old.get("kind")
            result[key] = merged(old, value) if value.get("kind", kind) == kind else value
    return result


def small_config(**groups: Any) -> NetworkConfig:
    return NetworkConfig.model_validate(merged(SMALL, groups))


def variants(group: str) -> Iterator[Any]:
    """Yield the settings of each built-in kind, and each other value of their choices and switches."""
    for kind in sorted(built_in(group)):
        settings: Frozen = getattr(
            NetworkConfig.model_validate({group: {"kind": kind, **SHORT.get(kind, {})}}), group
        )
        yield settings
        for name, field in type(settings).model_fields.items():
            is_choice = get_origin(field.annotation) is Literal
            switch = (True, False) if field.annotation is bool else ()
            for value in get_args(field.annotation) if is_choice else switch:
                if name not in ("kind", "learn") and value != getattr(settings, name):
                    yield type(settings).model_validate({**settings.model_dump(), name: value})


def name_of(settings: Any) -> str:
    """Return a test id from the kind and the non-default settings."""
    defaults = type(settings)().model_dump()
    changed = [
        f"{key}={value}"
        for key, value in settings.model_dump().items()
        if value != defaults[key] and key not in SHORT.get(settings.kind, {})
    ]
    return "-".join([settings.kind, *changed])

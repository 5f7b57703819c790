"""Find the settings that vary between the points of an experiment."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

Scalar = str | int | float | bool | None


def differing_settings(configs: Sequence[Mapping[str, Any]]) -> tuple[dict[str, Scalar], ...]:
    """Return, per configuration, the keys whose values are not the same in all of them.

    A config group's option appears under the group's name (`detector: zscore`). The option's
    settings appear only if they vary between points with that option. Sections that an intervention
    does not replace keep their original values.

    >>> differing_settings([{"detector": {"kind": "ecod"}}, {"detector": {"kind": "zscore"}}])
    ({'detector': 'ecod'}, {'detector': 'zscore'})
    >>> differing_settings([{"campaigns": [{"start": 1}]}, {"campaigns": [{"start": 2}]}])
    ({'campaigns.0.start': 1}, {'campaigns.0.start': 2})
    """
    flat = [flatten(config) for config in _expand_lists(_fill_interventions(configs))]
    keys = sorted({key for values in flat for key in values})
    differing = []
    for key in keys:
        present = [json.dumps(values[key]) for values in flat if key in values]
        group = _group_of(key)
        chosen = len({values.get(group) for values in flat}) > 1
        partly = len(present) < len(flat)
        if len(set(present)) > 1 or (partly and not chosen):
            differing.append(key)
        elif partly and key.endswith(("share", "adversary.count")) and set(present) != {"null"}:
            differing.append(key)  # a share is informative even if only some points have it
    return tuple({key: values[key] for key in differing if key in values} for values in flat)


def _fill_interventions(configs: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Fill in each intervention's unchanged sections if another point replaces them."""
    changes = [config.get("intervention", {}) for config in configs]
    if not all(isinstance(change, Mapping) for change in changes):  # a plug-in's own setting
        return list(configs)
    replaced = {name for change in changes for name in change if change[name] is not None}
    replaced -= {"step"}
    filled: list[Mapping[str, Any]] = []
    for config, change in zip(configs, changes, strict=True):
        unchanged = {name for name in replaced & config.keys() if change.get(name) is None}
        kept = {name: config[name] for name in unchanged}
        filled.append({**config, "intervention": {**change, **kept}} if kept else config)
    return filled


def _group_of(key: str) -> str:
    """Return the config group of a key.

    >>> _group_of("detector.threshold.share"), _group_of("intervention.adversary.share")
    ('detector', 'intervention.adversary')
    """
    parts = key.split(".")
    return ".".join(parts[: 2 if parts[0] == "intervention" else 1])


def _expand_lists(settings: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert lists of sections to mappings by index, if they have the same length in all points."""
    expanded: list[dict[str, Any]] = [dict(values) for values in settings]
    for key in {key for values in expanded for key in values}:
        parts: list[Any] = [values.get(key) for values in expanded]
        if all(isinstance(part, Mapping) for part in parts):
            inner = _expand_lists(parts)
        elif all(_is_sections(part) for part in parts) and len({len(part) for part in parts}) == 1:
            inner = [{str(index): item for index, item in enumerate(part)} for part in parts]
        else:
            continue
        for values, part in zip(expanded, inner, strict=True):
            values[key] = part
    return expanded


def _is_sections(part: Any) -> bool:
    return isinstance(part, list) and bool(part) and all(isinstance(p, Mapping) for p in part)


def flatten(value: Mapping[str, Any], prefix: str = "") -> dict[str, Scalar]:
    """Flatten settings to dotted keys. `kind` becomes the group's value, and lists become JSON.

    >>> flatten({"detector": {"kind": "zscore", "learn": True}, "n": [1, 2]})
    {'detector': 'zscore', 'detector.learn': True, 'n': '[1, 2]'}
    """
    flat: dict[str, Scalar] = {}
    for key, part in value.items():
        name = prefix if key == "kind" else f"{prefix}.{key}" if prefix else key
        if isinstance(part, Mapping):
            flat |= flatten(part, name)
        elif isinstance(part, list):
            flat[name] = json.dumps(part)
        else:
            flat[name] = part
    return flat

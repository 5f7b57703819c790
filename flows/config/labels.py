"""The labels of swept points, such as `strict_limit-0.2`. Users' scripts select points by label."""

from __future__ import annotations

import re

from quorumlab.flows.config.given import Given
from quorumlab.flows.config.overrides import as_name
from quorumlab.flows.config.sweeps import is_choice
from quorumlab.sim_core.user_models.intervention import APPLY_KEY


def shortened_paths(overrides: set[str]) -> dict[str, str]:
    """Return a shorter form of each override whose value is a path, for use in labels.

    If all paths for a key have the same folders or the same extension, that common part is removed.
    """
    parts: dict[str, dict[str, list[str]]] = {}
    for word in overrides:
        key, _, value = word.partition("=")
        if "/" in value and not is_choice(word) and key != APPLY_KEY:
            parts.setdefault(key, {})[word] = re.split(r"/|\.(?=[a-z])", value.strip("'\""))
    short = {}
    for key, paths in parts.items():
        shared = set.intersection(*map(set, paths.values()))
        for word, path in paths.items():
            short[word] = f"{key}={'-'.join([p for p in path if p not in shared] or path[-2:])}"
    return short


def label_of(override: str, change_section: str | None = None) -> str:
    """Return a label for an override: a config group option's name, or a key with its value.

    >>> label_of("policy=strict"), label_of("policy.limit=0.2"), label_of("walk.drift=-1")
    ('strict', 'limit-0.2', 'drift--1')
    >>> label_of("policy@later.policy=lax", "later"), label_of("later.policy.limit=0.2", "later")
    ('then-lax', 'then-limit-0.2')
    """
    key, _, value = override.lstrip("+~").partition("=")
    if isinstance(override, Given) and isinstance(override.value, float):
        value = repr(float(f"{override.value:.12g}"))  # linspace gives 0.30000000000000004
    clean = re.sub(r"[^A-Za-z0-9_.-]+", "-", value).strip("-")
    group, _, package = key.partition("@")
    if re.match(r"[\['\" ]*-([\d.]|inf)", value):  # a label cannot begin with a hyphen
        clean = f"-{clean}" if "." in group else f"minus-{clean}"
    if key == APPLY_KEY and ":" in value:
        return f"then-{as_name(clean.rpartition('-')[2])}"
    section, _, below = (package or group).partition(".")
    is_later = section == change_section and below not in ("", "step")
    if is_later and clean.startswith("kind-"):  # a section given as a mapping
        return f"then-{clean.removeprefix('kind-')}"
    name = clean if "." not in group else f"{as_name(group.rsplit('.', 1)[-1])}-{clean}"
    return f"then-{name}" if is_later else name

"""Plug-ins: detectors, adversaries and traffic sources of installed packages.

A package registers a `Plugin` as an entry point named after its kind. The plug-in is imported only
when a configuration selects that kind. Configurations never refer to its code directly.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from importlib.metadata import EntryPoint, entry_points
from pathlib import Path
from typing import Any, Literal, get_args, get_origin

from pydantic import ValidatorFunctionWrapHandler, WrapValidator

from quorumlab.sim_core.errors import PluginError

ENTRY_POINTS = {
    "detector": "quorumlab.detectors",
    "adversary": "quorumlab.adversaries",
    "traffic": "quorumlab.traffic",
}
"""Entry point group for each config group that accepts plug-ins."""
PLUGINS = "plugins"
"""Section of a run's stored configuration that identifies the code of its plug-ins."""
SETTINGS = "quorumlab.sim_core.built_in.engine.settings"
BASES = {
    "detector": (SETTINGS, "DetectorBase"),
    "adversary": (SETTINGS, "AdversaryBase"),
    "traffic": ("quorumlab.sim_core.schema", "Frozen"),
}
"""Module and name of the base class for each group's settings."""
MAX_REASON = 300


@dataclass(frozen=True)
class Plugin:
    """A kind of detector, adversary or traffic source: its settings class and its factory."""

    config: type[Any]
    """Settings: a subclass of `DetectorBase`, `AdversaryBase` or, for traffic, `Frozen`, whose `kind` is
    the name of the entry point."""
    make: Callable[..., Any]
    """Factory. A `Detector` is built from settings and streams, an `Adversary` from settings, and a
    `Traffic` from the whole `NetworkConfig` and streams."""
    data_files: Callable[[Any], tuple[Path, ...]] | None = None
    """For file-based traffic: returns the files for given settings. Their content is part of run keys."""


@cache
def offers(group: str) -> dict[str, list[EntryPoint]]:
    """Return the entry points of installed plug-ins for a group by kind, without importing them."""
    found: dict[str, list[EntryPoint]] = {}
    for entry in sorted(entry_points(group=ENTRY_POINTS[group]), key=lambda e: (e.name, e.value)):
        found.setdefault(entry.name, []).append(entry)
    return found


def package_of(entry: EntryPoint) -> str:
    """Return the name of the package that declares an entry point."""
    return "an unknown package" if entry.dist is None else entry.dist.name


@cache
def load(group: str, kind: str) -> Plugin:
    """Return the plug-in of a kind.

    Raises:
        PluginError: no package offers it, several do, or it cannot be used.
    """
    entries = offers(group).get(kind, [])
    if not entries:
        raise PluginError(
            f"{group}={kind[:MAX_REASON]!r}: not a built-in kind, and no installed package offers it (offered: "
            f"{', '.join(offers(group)) or 'none'}). Install its package where experiments run"
        )
    packages = " and ".join(map(package_of, entries))
    if len(entries) > 1:
        raise PluginError(f"{group}={kind}: offered by {packages}. Uninstall one of them")
    what = f"plug-in {group}={kind} of package {packages} ({entries[0].value}) cannot be used"
    advice = f"Fix the package, or uninstall it: pip uninstall {packages}"
    try:
        plugin: Plugin = entries[0].load()
    except Exception as error:  # third-party code can raise anything
        reason = " ".join(f"{type(error).__name__}: {error}".split())[:MAX_REASON]
        raise PluginError(f"{what}: {reason}. {advice}") from error
    if (problem := _find_problem(group, kind, plugin)) is not None:
        raise PluginError(f"{what}: {problem}. {advice}")
    return plugin


def _find_problem(group: str, kind: str, plugin: Any) -> str | None:
    """Return the reason why a plug-in is invalid, or None."""
    if re.fullmatch(r"[a-z][a-z0-9_]{0,63}", kind) is None:
        return "a kind may contain only lowercase letters, digits and _"
    if kind in built_in(group):
        return "it is a built-in kind: choose another name"
    if not isinstance(plugin, Plugin):
        return f"it is a {type(plugin).__name__}, not a quorumlab.network.Plugin"
    module, base = BASES[group]
    if not issubclass(plugin.config, getattr(import_module(module), base)):
        return f"its config is not a subclass of {module}.{base}"
    field = plugin.config.model_fields.get("kind")
    named = field is not None and get_origin(field.annotation) is Literal
    if not named or get_args(field.annotation) != (kind,) or field.default != kind:
        return (
            f'its config {plugin.config.__name__} lacks the line kind: Literal["{kind}"] = "{kind}"'
        )
    if group != "traffic" and isinstance(plugin.make, type):
        methods = {"detector": ("init", "score", "learn"), "adversary": ("ballots",)}[group]
        found = {name: getattr(plugin.make, name, None) for name in methods}
        missing = [
            name
            for name, method in found.items()
            if method is None or getattr(method, "__isabstractmethod__", False)
        ]
        return f"{plugin.make.__name__} lacks {', '.join(missing)}" if missing else None
    return None


@cache
def built_in(group: str) -> frozenset[str]:
    """Return the kinds of a group that need no plug-in."""
    settings = import_module(SETTINGS)
    members = get_args(get_args(getattr(settings, f"{group.capitalize()}Config"))[0])
    return frozenset(member.model_fields["kind"].default for member in members)


def or_plugin(group: str) -> WrapValidator:
    """Return a validator that accepts plug-in settings as well as the field's built-in types."""

    def validate(value: Any, handler: ValidatorFunctionWrapHandler) -> Any:
        kind = value.get("kind") if isinstance(value, dict) else getattr(value, "kind", None)
        if isinstance(kind, str) and kind not in built_in(group):
            return load(group, kind).config.model_validate(value)
        return handler(value)

    return WrapValidator(validate)


def plugins_in(config: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the group and kind of each plug-in in a plain configuration."""
    changed = (config.get("intervention") or {}).get("adversary")
    sections = [*((group, config.get(group)) for group in ENTRY_POINTS), ("adversary", changed)]
    for group, section in sections:
        kind = section.get("kind") if isinstance(section, Mapping) else None
        if isinstance(kind, str) and kind not in built_in(group):
            yield group, kind

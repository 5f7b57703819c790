"""Find the variables of installed libraries that a model may hold, such as a dictionary of settings.

A checkpoint saves the variables of the model's own modules, but not those of libraries. With

    self.settings = simlib.SETTINGS          # and simlib reads SETTINGS["rate"] in each step

a restored model has a copy, and the library its original. Their values agree, so the steps that check a
checkpoint agree too. But then `intervention.settings.rate=2` changes the copy, and has no effect. So a
run with an intervention takes no checkpoint of a model that holds such a variable.
"""

from __future__ import annotations

import enum
import sys
import types
from collections.abc import Collection, Iterator
from typing import Any

from ..libraries import WELL_KNOWN
from ..protocol import PACKAGE_FOLDER, STDLIB

CONTAINERS = (dict, list, set)
DEPTH = 2
"""Of a variable such as `simlib.CONFIG`, its parts such as `simlib.CONFIG.rates` are found too."""


def library_variables(own: Collection[str]) -> dict[int, str]:
    """Return the name of each changeable object in the variables of libraries, by its address.

    Python's own and the well-known libraries are left out: models keep no settings there.
    """
    found: dict[int, str] = {}
    for name, module in list(sys.modules.items()):
        file = str(getattr(module, "__dict__", {}).get("__file__") or STDLIB)
        is_pythons = file.startswith(STDLIB) and "-packages" not in file
        is_known = name.partition(".")[0] in WELL_KNOWN or file.startswith(PACKAGE_FOLDER)
        if not (name in own or is_pythons or is_known):
            found.update(_changeable_in(module, name, DEPTH))
    return found


def _changeable_in(holder: Any, path: str, depth: int) -> Iterator[tuple[int, str]]:
    members = holder if type(holder) is dict else _attributes(holder)
    for name, value in list(members.items()):
        if str(name).startswith("__"):
            continue
        is_changeable = _is_changeable(value)
        if is_changeable:
            yield id(value), f"{path}.{name}"
        if depth > 1 and (is_changeable or issubclass(type(value), type)):
            yield from _changeable_in(value, f"{path}.{name}", depth - 1)


def _attributes(value: Any) -> Any:
    """Return an object's attributes without running its code, as a lazy module would have it."""
    if issubclass(type(value), type):
        return vars(value)
    try:
        return object.__getattribute__(value, "__dict__")
    except AttributeError:
        return {}


def _is_changeable(value: Any) -> bool:
    kind = type(value)
    if issubclass(kind, CONTAINERS) or kind.__name__ == "ndarray":
        return True
    is_saved_by_name = issubclass(kind, (types.ModuleType, enum.Enum)) or callable(value)
    is_machinery = kind.__module__ in ("logging", "random", "typing")
    return not (is_saved_by_name or is_machinery) and bool(_attributes(value))

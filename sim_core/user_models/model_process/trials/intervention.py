"""Find out, before any run starts, whether an intervention fits the model."""

from __future__ import annotations

import difflib
import inspect
import time
from collections.abc import Collection
from itertools import islice
from typing import Any

from ..calling.intervention import (
    Intervention,
    NoSuchAttribute,
    assignments,
    function_in,
    value_at,
)
from ..calling.stepping import Stepper
from ..protocol import format_error
from ..reading.attributes import optional

SECONDS, SECONDS_IF_NAMED = 0.5, 10.0
"""How long the model is stepped for a missing attribute to appear: the latter if its code has that name."""
OF_AGENTS = (
    "intervention.{path}: `{name}` belongs to the agents, not to the model. To change it, write a "
    "function that loops over them, and name it: intervention.apply=FILE.py:FUNCTION"
)
READ_ONLY = (
    "intervention.{path} is {what}, which cannot be set. Set what it is computed from, or use "
    "intervention.apply=FILE.py:FUNCTION"
)


def objection(stepper: Stepper, change: Intervention, words: Collection[str]) -> str | None:
    """Return why an intervention cannot work, or None. `words` are the names in the model's code."""
    if change.apply is not None:
        return _to_function(change)
    began = time.monotonic()
    for path, _ in assignments(change.values):
        while (missing := _missing(stepper.model, path)) is not None:
            if missing.holder is stepper.model and _agents_have(stepper.model, missing.name):
                return OF_AGENTS.format(path=path, name=missing.name)
            if stepper.length >= change.step:
                return str(missing)
            is_named = missing.name in words
            limit = SECONDS_IF_NAMED if is_named else SECONDS
            if not stepper.running or time.monotonic() - began > limit:
                if is_named:  # a later step may make it. If none does, the run fails and says so
                    break
                return str(missing)
            stepper.step()  # many models make an attribute in their first step
        if missing is None and (what := _why_not_settable(stepper.model, path)):
            return READ_ONLY.format(path=path, what=what)
    return None


def _missing(model: Any, path: str) -> NoSuchAttribute | None:
    try:
        value_at(model, path)
    except NoSuchAttribute as error:
        return error
    return None


def _agents_have(model: Any, name: str) -> bool:
    agents = optional(model, "agents", ())
    some = islice(agents, 100) if hasattr(agents, "__len__") else ()
    return any(name in getattr(agent, "__dict__", ()) for agent in some)


def _why_not_settable(model: Any, path: str) -> str | None:
    above, _, name = path.rpartition(".")
    holder = value_at(model, above) if above else model
    member = inspect.getattr_static(type(holder), name, None)
    if isinstance(member, property) and member.fset is None:
        return "a property without a setter"
    return "a method" if inspect.ismethod(value_at(model, path)) else None


def _to_function(change: Intervention) -> str | None:
    start = f"intervention.apply={change.apply}"
    try:
        signature = inspect.signature(function_in(str(change.apply), change.folder))
    except Exception as error:  # noqa: BLE001 - the user's file can fail in any way
        return f"{start} cannot be loaded: {format_error(error)}"
    try:
        signature.bind_partial(None, **change.values)
        signature.bind(None, **change.values)
    except TypeError as error:
        names = list(signature.parameters)[1:]
        unknown = [name for name in change.values if name not in names]
        near = difflib.get_close_matches(unknown[0], names, n=1) if unknown else []
        advice = "It is called with the model, and with each other intervention.NAME=VALUE by name"
        if near:
            advice = f"Did you mean intervention.{near[0]}?"
        return f"{start} takes {signature}: {error}. {advice}"
    return None

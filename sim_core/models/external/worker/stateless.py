"""Recognise a function that cannot leave anything behind for the next run, and so needs no fork.

It must reach nothing that could be changed: only constants, a few of Python's own functions, and
other functions like itself. The generator of `random` is seeded for each run. In doubt, the answer is no.
"""

from __future__ import annotations

import builtins
import dis
import sys
import typing
from collections.abc import Iterator
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from .arguments import EMPTY, parameters_of
from .protocol import STDLIB

SCALARS = (bool, int, float, complex, str, bytes, type(None))
MODULES = {"bisect", "collections", "heapq", "itertools", "math", "random", "statistics", "time"}
BUILTINS = {
    "abs", "all", "any", "bool", "dict", "divmod", "enumerate", "filter", "float", "frozenset", "int",
    "isinstance", "iter", "len", "list", "map", "max", "min", "next", "pow", "print", "range", "reversed",
    "round", "set", "sorted", "str", "sum", "tuple", "zip", "ValueError", "ZeroDivisionError",
}  # fmt: skip
REACHING_OUT = ("GLOBAL", "ATTR", "NAME", "IMPORT", "CLASS", "LOCALS")
"""Words in the names of instructions that use more than a function's own variables."""
HARMLESS = ("LOAD_GLOBAL", "LOAD_ATTR", "KW_NAMES", "SET_FUNCTION_ATTRIBUTE")
"""Those of them that only read, or that complete a call or a new inner function."""


def is_stateless(function: Any) -> bool:
    """Return whether calling a function with plain values can affect no later call.

    >>> def total(n=3, seed=0):
    ...     return sum(range(n))
    >>> def remembering(n=3, seen=[]):
    ...     seen.append(n)
    >>> is_stateless(total), is_stateless(remembering)
    (True, False)
    """
    seen: set[Any] = set()
    if type(function) is not FunctionType or not _is_harmless(function, seen):
        return False
    # A module can be passed on, so any of the functions may ask it for any attribute.
    names = {name for each in seen if type(each) is FunctionType for name in _attributes(each)}
    modules = [vars(each) for each in seen if type(each) is ModuleType]
    members = [module[name] for module in modules for name in names & module.keys()]
    if not all(type(each) in SCALARS or _is_standard(each) for each in members):
        return False
    annotations = [each.annotation for each in parameters_of(function).values()]
    kinds = [kind for each in annotations for kind in typing.get_args(each) or [each]]
    return all(kind in (*SCALARS, EMPTY) for kind in kinds)  # or an argument may become an object


def _is_harmless(value: Any, seen: set[Any]) -> bool:
    """Return whether a value cannot be changed. Add the functions and modules that it reaches to `seen`."""
    if _is_standard_module(value):
        seen.add(value)
        return True
    if type(value) in (tuple, frozenset):
        return all(_is_harmless(part, seen) for part in value)
    if type(value) in (*SCALARS, range) or _is_standard(value):
        return True
    if type(value) is not FunctionType or value.__closure__ or vars(value):
        return False
    if value in seen:
        return True
    seen.add(value)
    instructions = list(_instructions(value.__code__))
    for name in {each.opname for each in instructions}.difference(HARMLESS):
        if any(word in name for word in REACHING_OUT):
            return False
    if any(name.startswith("_") or name.endswith("_frame") for name in _attributes(value)):
        return False
    reached = [*(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
    names = {each.argval for each in instructions if each.opname == "LOAD_GLOBAL"}
    reached += [value.__globals__.get(name, getattr(builtins, name, EMPTY)) for name in names]
    return all(_is_harmless(each, seen) for each in reached)


def _attributes(function: FunctionType) -> set[str]:
    instructions = _instructions(function.__code__)
    return {each.argval for each in instructions if each.opname in ("LOAD_ATTR", "LOAD_METHOD")}


def _instructions(code: CodeType) -> Iterator[dis.Instruction]:
    yield from dis.get_instructions(code)
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _instructions(inner)


def _is_standard_module(value: Any) -> bool:
    if type(value) is not ModuleType or value.__name__ not in MODULES:
        return False
    return str(getattr(value, "__file__", STDLIB)).startswith(STDLIB)  # or it is the user's own


def _is_standard(value: Any) -> bool:
    """Return whether a value is one of `BUILTINS`, or a function or class of one of `MODULES`."""
    if type(value) not in (type, FunctionType, BuiltinFunctionType, MethodType):
        return False
    name = getattr(value, "__name__", "")
    if name in BUILTINS and getattr(builtins, name) is value:
        return bool(value.__module__ == "builtins")
    owner = getattr(value, "__module__", None) or type(getattr(value, "__self__", None)).__module__
    homes = filter(_is_standard_module, map(sys.modules.get, MODULES))
    return owner.lstrip("_") in MODULES and any(vars(home).get(name) is value for home in homes)

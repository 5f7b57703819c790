"""Find the functions that an object wraps, and reduce functions to comparable instructions.

A function in memory has no source, only a code object. Two code objects differ as soon as a line
has moved, so `instructions` reduces a code object to its operations and their arguments. Jump
targets are counted in instructions instead of bytes. Operations without an effect are dropped,
since they depend on the layout of the source.
"""

from __future__ import annotations

import dis
import inspect
import re
from bisect import bisect_left
from collections.abc import Iterator
from enum import EnumType
from types import CellType, CodeType, FunctionType, MethodType
from typing import Any

WITHOUT_EFFECT = {"NOP", "NOT_TAKEN", "EXTENDED_ARG", "PUSH_NULL", "COPY_FREE_VARS"}
SYNONYMS = {"LOAD_METHOD": "LOAD_ATTR"}
"""Operations that are treated as equal. %autoreload compiles a function without the import
statements of its module. Python then uses a different operation for a call such as
`math.sqrt(x)`."""
WRAPPED = ("__wrapped__", "py_func", "pyfunc", "func")
ANNOTATE = "__annotate_func__"


def instructions(code: CodeType) -> list[object]:
    """Return the instructions of a code object, independent of its file and line numbers."""
    bytecode: Any = dis.Bytecode(code)
    steps = [
        part
        for step in bytecode
        if step.opname not in WITHOUT_EFFECT
        for part in _split_combined(step)
    ]
    offsets = [step.offset for step in steps]
    normalised: list[object] = [inspect.getargs(code), code.co_argcount, code.co_posonlyargcount]
    for step in steps:
        if step.opcode in dis.hasconst:
            argument = _constant(code.co_consts[step.arg])
        elif step.opcode in dis.hasjrel:
            argument = bisect_left(offsets, step.argval)
        else:
            argument = step.argval
        if step.opname == "STORE_NAME" and argument in ("__firstlineno__", "__doc__"):
            # Drop the constant that was just loaded, because a line number or a docstring does not
            # affect behaviour.
            normalised.pop()
        else:
            normalised.append((SYNONYMS.get(step.opname, step.opname), argument))
    handlers = (
        offset
        for entry in bytecode.exception_entries
        for offset in (entry.start, entry.end, entry.target)
    )
    return [*normalised, *(bisect_left(offsets, offset) for offset in handlers)]


def _split_combined(step: Any) -> list[Any]:
    """Split an instruction that Python 3.13+ combines from two accesses to local variables."""
    names = re.findall("(?:LOAD|STORE)_FAST", step.opname)
    if not names:
        return [step]
    values = step.argval if len(names) > 1 else [step.argval]
    return [step._replace(opname=n, argval=v) for n, v in zip(names, values, strict=True)]


def _constant(value: object) -> object:
    if isinstance(value, CodeType):
        return instructions(value)
    return sorted(map(repr, value)) if isinstance(value, frozenset) else repr(value)


def codes_in(code: CodeType) -> Iterator[CodeType]:
    """Yield the code objects of all functions and classes that a code object defines."""
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from codes_in(constant)


def functions_in(value: object) -> list[FunctionType]:
    """Return the value, if it is a function, and all functions that it wraps, outermost first."""
    layers = [value]
    for layer in layers:
        if isinstance(layer, staticmethod | classmethod | MethodType):
            inner: list[object] = [layer.__func__]
        elif isinstance(layer, property):
            inner = [layer.fget, layer.fset, layer.fdel]
        else:
            inner = [inspect.getattr_static(layer, name, None) for name in WRAPPED]
        if isinstance(layer, FunctionType):
            inner += [cell.cell_contents for cell in layer.__closure__ or () if cell != CellType()]
        for wrapped in filter(callable, inner):
            if not isinstance(wrapped, type) and not any(wrapped is seen for seen in layers):
                layers.append(wrapped)  # the outer loop visits it later
    return [layer for layer in layers if isinstance(layer, FunctionType)]


def members_of(owner: Any) -> dict[str, Any]:
    """Return the attributes of a class or function, except Python's and libraries' internals."""
    is_enum = isinstance(owner, EnumType)
    private = "_" if is_enum else ("__", "_abc_")
    members = {
        name: member
        for name, member in vars(owner).items()
        if not name.startswith(private) or (isinstance(member, FunctionType) and name != ANNOTATE)
    }
    return members | dict(owner.__members__) if is_enum else members


def enclosed_by(function: FunctionType) -> dict[str, Any]:
    """Return the closure variables of a function, by name."""
    pairs = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
    return {name: cell.cell_contents for name, cell in pairs if cell != CellType()}

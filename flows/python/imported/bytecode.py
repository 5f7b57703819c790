"""Find the functions behind an object, and describe what each does.

A function in memory has no source, only a code object. Code objects differ as soon as a line has moved,
so `instructions` reduces one to its operations and their arguments. Jumps count instructions instead of
bytes, and operations without an effect are dropped, since they depend on how the source was laid out.
"""

from __future__ import annotations

import dis
import inspect
import re
from bisect import bisect_left
from collections.abc import Iterator
from types import CellType, CodeType, FunctionType, MethodType
from typing import Any

WITHOUT_EFFECT = {"NOP", "NOT_TAKEN", "EXTENDED_ARG", "PUSH_NULL", "COPY_FREE_VARS"}
SYNONYMS = {"LOAD_METHOD": "LOAD_ATTR"}
"""%autoreload compiles a function without its module's imports, which changes how it calls them."""
WRAPPED = ("__wrapped__", "py_func", "pyfunc", "func")


def instructions(code: CodeType) -> list[object]:
    """Return what a code object does, whatever its file and lines."""
    bytecode: Any = dis.Bytecode(code)
    steps = [
        part for step in bytecode if step.opname not in WITHOUT_EFFECT for part in _parts(step)
    ]
    offsets = [step.offset for step in steps]
    found: list[object] = [inspect.getargs(code), code.co_argcount, code.co_posonlyargcount]
    for step in steps:
        if step.opcode in dis.hasconst:
            argument = _constant(code.co_consts[step.arg])
        elif step.opcode in dis.hasjrel:
            argument = bisect_left(offsets, step.argval)
        else:
            argument = step.argval
        if step.opname == "STORE_NAME" and argument in ("__firstlineno__", "__doc__"):
            # Drop the constant that was loaded for it: a line number or a docstring changes
            # nothing.
            found.pop()
        else:
            found.append((SYNONYMS.get(step.opname, step.opname), argument))
    handlers = (
        at for each in bytecode.exception_entries for at in (each.start, each.end, each.target)
    )
    return [*found, *(bisect_left(offsets, at) for at in handlers)]


def _parts(step: Any) -> list[Any]:
    """From 3.13 on, Python joins two uses of local variables if they are on one line."""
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
    """Return the functions that a value is or wraps, the outermost first."""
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
        for each in filter(callable, inner):
            if not isinstance(each, type) and not any(each is seen for seen in layers):
                layers.append(each)  # the list is the queue
    return [layer for layer in layers if isinstance(layer, FunctionType)]

"""Describe functions and classes, so that a copy can be compared with its original.

`==` cannot do that: two functions are never equal, and the instances of a copied class have a
different type. An *outline* consists of built-in values that `==` can compare: the names of
classes, the instructions and defaults of functions, and the contents of containers and arrays.
"""

from __future__ import annotations

import ast
import warnings
from datetime import date
from enum import Enum
from functools import lru_cache
from numbers import Number
from pathlib import PurePath
from types import CodeType, FunctionType
from typing import Any

import numpy as np

from quorumlab.flows.python.copying.cell_source import tree_of
from quorumlab.flows.python.imported.bytecode import (
    codes_in,
    enclosed_by,
    functions_in,
    instructions,
)

MAX_DEPTH = 8


def outline(value: Any, depth: int = 0) -> object:
    """Return a comparable description of a value's code and data. For a class, return its name."""
    if isinstance(value, type):
        return value.__name__
    if isinstance(value, FunctionType) and value.__globals__.get("__name__", "").startswith(
        "IPython."
    ):
        value = getattr(value, "__wrapped__", value)  # runs get the builtin, not IPython's `open`
    if isinstance(value, Enum):
        return value.name, outline(value.value, depth + 1)
    if value is None or isinstance(value, Number | str | bytes | PurePath | date):
        return repr(value)
    if isinstance(value, set | frozenset):
        return sorted(repr(outline(item, depth + 1)) for item in value)
    parts = _contents_of(value) if depth < MAX_DEPTH else []
    code = _layout_free_instructions(value.__code__) if isinstance(value, FunctionType) else None
    return outline(type(value)), code, [outline(part, depth + 1) for part in parts]


def _layout_free_instructions(code: CodeType) -> list[object]:
    """Return the instructions that the code has after a round trip through `ast.unparse`.

    The round trip normalises line breaks, which can affect the jump instructions.
    """
    original = instructions(code)
    for as_written, unparsed in _compile_original_and_unparsed(tree_of(code)):
        if as_written.co_name == code.co_name and instructions(as_written) == original:
            return instructions(unparsed)
    return original


@lru_cache(maxsize=1_000)
def _compile_original_and_unparsed(tree: ast.Module) -> list[tuple[CodeType, CodeType]]:
    flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    try:
        with warnings.catch_warnings(action="ignore"):  # already shown when the cell ran
            first = compile(tree, "", "exec", flags, dont_inherit=True)
            second = compile(ast.unparse(tree), "", "exec", flags, dont_inherit=True)
        return list(zip(codes_in(first), codes_in(second), strict=True))
    except SyntaxError, ValueError:  # the code is then compared as it is
        return []


def _contents_of(value: Any) -> list[object]:
    if isinstance(value, list | tuple):
        return list(value)
    if isinstance(value, dict):
        return [*value, *value.values()]
    if hasattr(type(value), "to_numpy"):  # a pandas object
        return [value.to_numpy()]
    if isinstance(value, np.ndarray):
        return [value.tolist() if value.dtype.hasobject else value.tobytes()]
    if isinstance(value, FunctionType):
        return [value.__defaults__, value.__kwdefaults__, *enclosed_by(value).values()]
    return list(functions_in(value))

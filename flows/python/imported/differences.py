"""Find differences between a module in memory and the result of importing its file again.

Python keeps no copy of the source that it has imported. So `difference` uses three kinds of
evidence:

1. Names that the file defines exactly once are compared with the module. Functions are compared by
   their instructions. Constants and default arguments are compared by value if they are literals.
   This gives messages such as "RATE is 2 in memory, but 3 in the file".
2. An edit of a computed value, such as `RATE = load("a.csv")`, can only be detected by comparing
   the source with the .pyc file that the import wrote.
3. If there is no .pyc file, the source is compared with the instructions that an earlier check
   recorded, provided that the module has not been imported again since.

A name that is assigned twice, or inside a function, is not compared. Nor is a list that the module
may modify. Such values differ from the file after any use of the model, so comparing them would
reject correct calls.
"""

from __future__ import annotations

import ast
import inspect
import os
import reprlib
import sys
from annotationlib import Format
from collections import Counter
from collections.abc import Iterator, Sequence
from importlib.machinery import SourceFileLoader
from typing import Any

from quorumlab.flows.python.imported.bytecode import codes_in, functions_in, instructions
from quorumlab.flows.python.imported.sources import (
    DEFINITIONS,
    Source,
    has_autoreload,
    names_bound_by,
)

LITERALS = (bool, int, float, str, tuple, list, dict, set)
_seen: dict[str, tuple[object, list[object]]] = {}
"""The `__spec__` and the instructions of each module at the time when it was last checked. Every
import creates a new `__spec__`, so the `__spec__` identifies the import."""


def difference(source: Source, variables: set[str]) -> str | None:
    """Describe the first difference between a module and its file, or return None.

    Args:
        source: The module and its file.
        variables: The names not to compare, as returned by `variables_of`.
    """
    module = source.module
    code = instructions(source.code)
    description = next(_differences(source, source.tree.body, module, variables), None)
    if description:
        return description
    spec, earlier_code = _seen.get(module.__name__, (None, code))
    is_same_import = spec is not None and spec is module.__spec__ and not has_autoreload()
    if (is_same_import and earlier_code != code) or (
        _is_cache_from_import(source) and has_other_cache(source)
    ):
        return "the file has changed since it was imported"
    _seen[module.__name__] = module.__spec__, code
    return None


def variables_of(sources: Sequence[Source]) -> set[str]:
    """Return the attribute names that the code assigns, and the names that it declares `global`.

    The current values of these names cannot be determined from the files.
    """
    nodes = [node for source in sources for node in ast.walk(source.tree)]
    stored = (n for n in nodes if isinstance(n, ast.Attribute) and isinstance(n.ctx, ast.Store))
    shared = (name for node in nodes if isinstance(node, ast.Global) for name in node.names)
    return {*shared, *(node.attr for node in stored)}


def has_other_cache(source: Source) -> bool:
    """Return whether the code in a module's .pyc file differs from its source."""
    cached = source.cached_code()
    return (
        cached is not None
        and cached != source.code
        and instructions(cached) != instructions(source.code)
    )


def _is_cache_from_import(source: Source) -> bool:
    """Return whether the .pyc file can be relied on to be at least as new as the import.

    If so, a difference between the .pyc file and the source shows that the source was edited.
    """
    cache = source.cache()
    is_written = (
        not sys.dont_write_bytecode and not has_autoreload() and _is_compiled_as_usual(source)
    )
    return is_written and cache is not None and os.access(cache.parent, os.W_OK)


def _is_compiled_as_usual(source: Source) -> bool:
    """Return False if an import hook may have rewritten the code, as pytest does in tests."""
    loader = vars(source.module).get("__loader__")
    return loader is None or type(loader) is SourceFileLoader


def _differences(
    source: Source, body: list[ast.stmt], owner: Any, variables: set[str], prefix: str = ""
) -> Iterator[str]:
    """Yield the differences in the names that a module or class body defines exactly once."""
    n_bindings = Counter(name for node in body for name in names_bound_by(node))
    for node in body:
        for name in names_bound_by(node):
            if n_bindings[name] > 1 or name in variables:
                continue
            if name not in vars(owner):
                if isinstance(node, DEFINITIONS) and not name.startswith("__"):
                    yield f"{prefix}{name} is in the file, but not in memory"
                continue
            in_memory = vars(owner)[name]
            match node:
                case ast.ClassDef() if isinstance(in_memory, type):
                    yield from _differences(
                        source, node.body, in_memory, variables, f"{prefix}{name}."
                    )
                case ast.FunctionDef():
                    yield from _function_differences(source, node, in_memory, prefix + name)
                case ast.Assign(targets=[ast.Name()]) | ast.AnnAssign():
                    yield from _literal_differences(source, prefix + name, node.value, in_memory)


def _function_differences(
    source: Source, node: ast.FunctionDef, in_memory: object, name: str
) -> Iterator[str]:
    matching = [
        function
        for function in functions_in(in_memory)
        if (function.__globals__.get("__name__"), function.__code__.co_name)
        == (source.module.__name__, node.name)
    ]
    if (
        not matching and not node.decorator_list and "." not in name
    ):  # a base class can wrap methods
        yield f"{name} is something else in memory than in the file"
    if len(matching) != 1:
        return
    written = (code for code in codes_in(source.code) if code.co_qualname == name)
    if _is_compiled_as_usual(source) and instructions(matching[0].__code__) not in map(
        instructions, written
    ):
        yield f"{name} has other code in memory than in the file"
    arguments = node.args
    defaults = [
        *zip(
            reversed(arguments.posonlyargs + arguments.args),
            reversed(arguments.defaults),
            strict=False,
        ),
        *zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True),
    ]
    parameters = inspect.signature(
        matching[0], follow_wrapped=False, annotation_format=Format.FORWARDREF
    ).parameters
    for key, value in (
        (argument.arg, value) for argument, value in defaults if argument.arg in parameters
    ):
        yield from _literal_differences(
            source, f"the default of {key} in {name}", value, parameters[key].default
        )


def _literal_differences(
    source: Source, name: str, node: ast.expr | None, in_memory: object
) -> Iterator[str]:
    try:
        written = ast.literal_eval(node or "")
    except ValueError, TypeError, SyntaxError:  # the value is computed, not a literal
        return
    if type(in_memory) not in LITERALS:  # an enum, for instance, stores something else
        return
    if isinstance(written, list | dict | set) and (not written or _may_change(source, node)):
        return
    if repr(written) != repr(in_memory) and not (
        isinstance(in_memory, set) and written == in_memory
    ):
        yield f"{name} is {reprlib.repr(in_memory)} in memory, but {reprlib.repr(written)} in the file"


def _may_change(source: Source, value: ast.expr | None) -> bool:
    """Return whether the file may modify a list, dictionary or set.

    Any use other than looking up an item is treated as a possible modification.
    """
    parents = {part: node for node in ast.walk(source.tree) for part in ast.iter_child_nodes(node)}
    names = set(names_bound_by(parents[value])) if value else set()
    for use in parents:
        if isinstance(use, ast.Name) and use.id in names and isinstance(use.ctx, ast.Load):
            item: ast.AST = use
            while isinstance(above := parents[item], ast.Subscript):
                item = above
            is_read = isinstance(item, ast.Subscript) and isinstance(item.ctx, ast.Load)
            if not is_read or isinstance(above, ast.Attribute):
                return True
    return value is None or parents[value] not in source.tree.body

"""Find where a module in memory is not what an import of its file would give.

Python keeps no copy of the source that it has imported. So `difference` has three kinds of evidence:

1. What the file defines once and for all is compared with the module: the instructions of functions,
   and literal constants and defaults. This gives "RATE is 2 in memory, but 3 in the file".
2. An edit of a computed value, such as `RATE = load("a.csv")`, shows only against the .pyc file that the
   import has written.
3. Without such a file, it shows against what an earlier call has seen of the same import.

A name that is assigned twice, or by a function, is not compared. Nor is a list that the module may
change. Their values differ from the file after any use of the model, so a correct call would be refused.
"""

from __future__ import annotations

import ast
import inspect
import os
import reprlib
import sys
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
"""By module: its specification, which each import makes anew, and its instructions when it was checked."""


def difference(source: Source, variables: set[str]) -> str | None:
    """Return the first difference between a module and its file, in words. See `variables_of`."""
    module = source.module
    code = instructions(source.code)
    found = next(_differences(source, source.tree.body, module, variables), None)
    if found:
        return found
    spec, before = _seen.get(module.__name__, (None, code))
    is_same_import = spec is not None and spec is module.__spec__ and not has_autoreload()
    if (is_same_import and before != code) or (
        _is_cache_from_import(source) and has_other_cache(source)
    ):
        return "the file has changed since it was imported"
    _seen[module.__name__] = module.__spec__, code
    return None


def variables_of(sources: Sequence[Source]) -> set[str]:
    """Return the global names and attributes that code assigns, so that no file tells their values."""
    nodes = [node for source in sources for node in ast.walk(source.tree)]
    stored = (n for n in nodes if isinstance(n, ast.Attribute) and isinstance(n.ctx, ast.Store))
    shared = (name for node in nodes if isinstance(node, ast.Global) for name in node.names)
    return {*shared, *(node.attr for node in stored)}


def has_other_cache(source: Source) -> bool:
    """Return whether a module's .pyc file has other code than its source."""
    cached = source.cached_code()
    return (
        cached is not None
        and cached != source.code
        and instructions(cached) != instructions(source.code)
    )


def _is_cache_from_import(source: Source) -> bool:
    """Return whether the .pyc file is no older than the import. It then shows edits of any kind."""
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
    """Compare what the statements of a module or class define once and for all."""
    n_bindings = Counter(name for node in body for name in names_bound_by(node))
    for node in body:
        for name in names_bound_by(node):
            if n_bindings[name] > 1 or name in variables:
                continue
            if name not in vars(owner):
                if isinstance(node, DEFINITIONS) and not name.startswith("__"):
                    yield f"{prefix}{name} is in the file, but not in memory"
                continue
            found = vars(owner)[name]
            match node:
                case ast.ClassDef() if isinstance(found, type):
                    yield from _differences(source, node.body, found, variables, f"{prefix}{name}.")
                case ast.FunctionDef():
                    yield from _of_function(source, node, found, prefix + name)
                case ast.Assign(targets=[ast.Name()]) | ast.AnnAssign():
                    yield from _of_literal(source, prefix + name, node.value, found)


def _of_function(source: Source, node: ast.FunctionDef, found: object, name: str) -> Iterator[str]:
    own = [
        each
        for each in functions_in(found)
        if (each.__globals__.get("__name__"), each.__code__.co_name)
        == (source.module.__name__, node.name)
    ]
    if not own and not node.decorator_list and "." not in name:  # a base class can wrap methods
        yield f"{name} is something else in memory than in the file"
    if len(own) != 1:
        return
    written = (code for code in codes_in(source.code) if code.co_qualname == name)
    if _is_compiled_as_usual(source) and instructions(own[0].__code__) not in map(
        instructions, written
    ):
        yield f"{name} has other code in memory than in the file"
    given = node.args
    defaults = [
        *zip(reversed(given.posonlyargs + given.args), reversed(given.defaults), strict=False),
        *zip(given.kwonlyargs, given.kw_defaults, strict=True),
    ]
    present = inspect.signature(own[0], follow_wrapped=False).parameters
    for key, value in ((each.arg, value) for each, value in defaults if each.arg in present):
        yield from _of_literal(
            source, f"the default of {key} in {name}", value, present[key].default
        )


def _of_literal(source: Source, name: str, node: ast.expr | None, found: object) -> Iterator[str]:
    try:
        written = ast.literal_eval(node or "")
    except (ValueError, TypeError, SyntaxError):  # only executing the file would tell
        return
    if type(found) not in LITERALS:  # an enum, for instance, stores something else
        return
    if isinstance(written, list | dict | set) and (not written or _may_change(source, node)):
        return
    if repr(written) != repr(found) and not (isinstance(found, set) and written == found):
        yield f"{name} is {reprlib.repr(found)} in memory, but {reprlib.repr(written)} in the file"


def _may_change(source: Source, value: ast.expr | None) -> bool:
    """Return whether the file does anything with a list or a table but to look up its items."""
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

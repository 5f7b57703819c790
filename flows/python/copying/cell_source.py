"""Return the syntax tree of the cell or script from which a code object was compiled.

The source comes from Python's `linecache`. That module reads a script from its file, and IPython
and marimo add their cells to it for use in tracebacks.

marimo transforms the source in two ways before compiling it, so this module does the same:

- In a notebook's file, each cell is the body of a function with `@app.cell`. The body runs as
  top-level code, without its indentation.
- A name that begins with an underscore is private to its cell. `_rate` becomes `_cell_Hbol_rate`,
  where `Hbol` is the cell's ID.
"""

from __future__ import annotations

import ast
import copy
import linecache
import re
import warnings
from collections.abc import Collection, Iterator
from functools import lru_cache
from types import CodeType

from quorumlab.flows.python.imported.bytecode import codes_in
from quorumlab.flows.python.imported.sources import DEFINITIONS, FUNCTIONS, names_bound_by

PRIVATE_TO_A_CELL = re.compile(r"_cell_[^_]+(_.*)")
MARIMO_CELL = "__marimo__cell_"
"""Part of the file name that marimo's editor gives to a cell."""
MARIMO_DECORATORS = ("app.function", "app.class_definition")


def tree_of(code: CodeType) -> ast.Module:
    """Return the syntax tree of the cell or script that defines a function.

    The tree is cached, so do not modify it.
    """
    codes = code, *codes_in(code)
    names = {
        name for nested in codes for name in (*nested.co_qualname.split("."), *nested.co_names)
    }
    return with_private_names(text_of(code.co_filename), names)


def with_private_names(text: str, names: Collection[str]) -> ast.Module:
    """Parse source code, and rename cell-private variables as marimo does.

    A variable is renamed only if its new name is in `names`.

    >>> ast.unparse(with_private_names("lambda _a: _a + _b", ["_cell_Hbol_a", "_cell_Hbol_b"]))
    'lambda _a: _a + _cell_Hbol_b'
    """
    return _renamed(text, frozenset(filter(PRIVATE_TO_A_CELL.fullmatch, names)))


def text_of(file: str) -> str:
    """Return the source of a script or cell, or an empty string if Python has not kept it."""
    return "".join(linecache.getlines(file))


def marimo_cells() -> list[str]:
    """Return the source of each cell that marimo's editor has compiled in this process."""
    return [text_of(file) for file in list(linecache.cache) if MARIMO_CELL in file]


@lru_cache(maxsize=1_000)
def parsed(text: str) -> ast.Module:
    """Parse source code. The tree is cached, so copy it before changing it."""
    try:
        with warnings.catch_warnings(action="ignore"):  # already shown when the cell ran
            tree = ast.parse(text)
    except SyntaxError, ValueError:  # such a cell has defined nothing
        return ast.Module([], [])
    if "marimo.App(" in text:
        tree.body = [statement for node in tree.body for statement in _as_marimo_runs(node)]
    return tree


def _as_marimo_runs(node: ast.stmt) -> Iterator[ast.stmt]:
    """Yield the top-level statements that marimo executes for a statement in a notebook file."""
    first = node.decorator_list[:1] if isinstance(node, DEFINITIONS) else []
    decorator = ast.unparse(first[0]).partition("(")[0] if first else ""
    if isinstance(node, FUNCTIONS) and decorator == "app.cell":
        indentation = node.body[0].col_offset
        for part in ast.walk(node):  # columns are needed to distinguish lambdas on one line
            for field in {"col_offset", "end_col_offset"} & vars(part).keys():
                setattr(part, field, max(0, getattr(part, field) - indentation))
        yield from (statement for statement in node.body if not isinstance(statement, ast.Return))
        return
    if isinstance(node, DEFINITIONS) and decorator in MARIMO_DECORATORS:
        del node.decorator_list[0]
    yield node


@lru_cache(maxsize=1_000)
def _renamed(text: str, names: frozenset[str]) -> ast.Module:
    if not names:
        return parsed(text)
    tree = copy.deepcopy(parsed(text))
    _rename(tree, {PRIVATE_TO_A_CELL.sub(r"\1", name): name for name in names})
    return tree


def _rename(node: ast.AST, names: dict[str, str]) -> None:
    """Rename global variables in a node, but not local variables that shadow them."""
    if isinstance(node, ast.Name):
        node.id = names.get(node.id, node.id)
    elif isinstance(node, ast.Global):
        node.names = [names.get(name, name) for name in node.names]
    elif isinstance(node, DEFINITIONS):
        node.name = names.get(node.name, node.name)
    hidden = _local_names(node)
    visible = {old: new for old, new in names.items() if old not in hidden}
    for child in ast.iter_child_nodes(node):
        _rename(child, visible)


def _local_names(node: ast.AST) -> set[str]:
    """Return the names that are local to a function, class or comprehension."""
    if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
        return {name for child in node.generators for name in names_bound_by(child.target)}
    names: set[str] = set()
    if isinstance(node, (*FUNCTIONS, ast.Lambda)):
        names |= {child.arg for child in ast.walk(node.args) if isinstance(child, ast.arg)}
    if isinstance(node, DEFINITIONS):
        names |= {name for child in node.body for name in names_bound_by(child)}
        names -= {name for n in ast.walk(node) if isinstance(n, ast.Global) for name in n.names}
    return names

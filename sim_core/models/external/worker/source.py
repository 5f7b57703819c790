"""What only a model's source code tells."""

from __future__ import annotations

import ast
import inspect
import linecache
import textwrap
from functools import cache
from typing import Any, NamedTuple

ACTIVATIONS = {"step", "do", "shuffle_do", "advance", "step_type", "step_breed"}
"""Methods by which Mesa models let their agents act."""


def source_of(definition: Any) -> str:
    """Return the source of a function or class, or nothing if it has none."""
    try:
        return textwrap.dedent(inspect.getsource(definition))
    except (OSError, TypeError):
        return ""


@cache
def functions_in(file: str) -> list[tuple[range, ast.FunctionDef]]:
    """Return a file's functions with their lines, outer ones first."""
    found = []
    for node in ast.walk(ast.parse("".join(linecache.getlines(file)))):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0].lineno if node.decorator_list else node.lineno
            found.append((range(first, (node.end_lineno or first) + 1), node))
    return found


def _function_at(file: str, line: int) -> ast.FunctionDef | None:
    """Return the innermost function around a line."""
    return next((node for lines, node in reversed(functions_in(file)) if line in lines), None)


def returned_names(function: Any) -> list[str]:
    """Return the names in `return wait, self.busy`, if all such statements of a function agree."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    definition = _function_at(code.co_filename, code.co_firstlineno) if code else None
    pending: list[ast.AST] = list(definition.body) if definition else []
    found = set()
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Return):
            found.add(tuple(map(_name, getattr(node.value, "elts", ()))))
        elif not isinstance(node, ast.FunctionDef):
            pending += ast.iter_child_nodes(node)
    names = found.pop() if len(found) == 1 else ()
    return [name if names.count(name) == 1 else "" for name in names]


def _name(node: ast.AST) -> str:
    return str(getattr(node, "id", None) or getattr(node, "attr", ""))


class Position(NamedTuple):
    """What a function does around one of its lines."""

    works_before: bool = False
    works_after: bool = False
    calls_before: bool = False
    agents_act_after: bool = False
    is_step: bool = False


@cache
def position_of(file: str, line: int) -> Position:
    """Return what comes before and after a line in its function, apart from collecting data."""
    definition = _function_at(file, line)
    work = [
        node
        for statement in (definition.body if definition else ())
        for node in ast.walk(statement)
        if isinstance(node, (ast.Assign, ast.AugAssign, ast.AnnAssign))
        or (isinstance(node, ast.Call) and _name(node.func) not in ("collect", "print"))
    ]
    after = [node for node in work if node.lineno > line]
    return Position(
        any(node.lineno < line for node in work),
        bool(after),
        any(isinstance(node, ast.Call) and node.lineno < line for node in work),
        any(isinstance(node, ast.Call) and _name(node.func) in ACTIVATIONS for node in after),
        definition is not None and definition.name == "step",
    )

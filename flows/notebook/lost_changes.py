"""Find where cells or a script have changed a module in a way that runs miss. They import it anew."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator, Sequence
from types import FunctionType, ModuleType
from typing import NamedTuple

from quorumlab.flows.config.imported.sources import (
    DEFINITIONS,
    FUNCTIONS,
    is_own,
    names_bound_by,
    sources_of,
)
from quorumlab.flows.notebook.cell_source import tree_of
from quorumlab.flows.notebook.cells import Cells, is_source_of
from quorumlab.flows.notebook.set_up import SetUp
from quorumlab.sim_core.models.external.worker.protocol import is_own_file
from quorumlab.sim_core.text.messages import shortened

CHANGING_METHODS = ("update", "append", "extend", "insert", "add", "remove", "pop", "clear")


class LostChange(NamedTuple):
    """A statement whose effect on a module the runs do not have."""

    statement: ast.AST
    file: str
    """The user's file that it changes. Empty for a library."""

    def __str__(self) -> str:
        line = shortened(ast.unparse(self.statement).partition("\n")[0])
        if not self.file:
            return f"`{line}` does not reach the runs. Make this call inside the model."
        return (
            f"`{line}` does not reach the runs, which import {self.file} anew. "
            "Make this change in that file or inside the model, or pass the value as a parameter."
        )


def lost_changes(
    cells: Cells,
    modules: Iterable[ModuleType],
    passed: Sequence[object],
    set_up: SetUp | None = None,
) -> list[LostChange]:
    """Return the last change of each file that runs import. `passed` objects reach them anyway."""
    homes: dict[int, str] = {}
    for source in (each for module in filter(is_own, modules) for each in sources_of(module)):
        members = (v for v in vars(source.module).values() if not isinstance(v, ModuleType))
        homes = dict.fromkeys(map(id, [source.module, *members]), source.path.name) | homes
    found: dict[str, ast.AST] = {}
    for statement in cells.executed:
        if set_up is not None and statement in set_up.carried:
            continue
        match statement:
            case ast.Expr(ast.Call(function, [module])) if ast.unparse(function).endswith("reload"):
                found.pop(homes.get(id(_owners(module, cells)[-1]), ""), None)
        for target in (*_changed_by(statement), *_setters_in(statement, cells)):
            owners = [id(each) for each in _owners(target, cells) if each is not None]
            if owners and owners[0] in homes and not {*owners} & {*map(id, passed)}:
                found[homes[owners[0]]] = statement
    of_libraries = [LostChange(statement, "") for statement in (set_up.left_out if set_up else ())]
    return [LostChange(statement, file) for file, statement in found.items()] + of_libraries


def _setters_in(statement: ast.AST, cells: Cells) -> Iterator[ast.expr]:
    """Yield the functions that a statement calls for their effect on their module, or as decorators."""
    called = statement.decorator_list if isinstance(statement, DEFINITIONS) else []
    if isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Call):
        called = [statement.value]
    for each in called:
        name = each.func if isinstance(each, ast.Call) else each
        function = _owners(name, cells)[-1]
        if not isinstance(function, FunctionType) or cells.has_defined(function):
            continue
        if _changes_its_module(function):
            yield name


def _changes_its_module(function: FunctionType) -> bool:
    """Return whether a function of the user's assigns a global variable, or changes the object in one."""
    if not is_own_file(function.__code__.co_filename):
        return False
    code = function.__code__
    for node in ast.walk(tree_of(code)):
        if isinstance(node, FUNCTIONS) and is_source_of(node, code):
            parts = list(ast.walk(node))
            local = {part.arg for part in parts if isinstance(part, ast.arg)}
            local |= {name for each in node.body for name in names_bound_by(each)}
            changed = (ast.unparse(target) for part in parts for target in _changed_by(part))
            roots = {re.split(r"\W", text)[0] for text in changed} - local
            values = (function.__globals__[name] for name in roots & function.__globals__.keys())
            has_global = any(isinstance(part, ast.Global) for part in parts)
            return has_global or any(not isinstance(v, ModuleType) or is_own(v) for v in values)
    return False


def _changed_by(statement: ast.AST) -> Iterator[ast.expr]:
    match statement:
        case ast.Assign(targets=targets) | ast.Delete(targets=targets):
            yield from (t.value for t in targets if isinstance(t, ast.Attribute | ast.Subscript))
        case ast.AugAssign(target=ast.Attribute(value=owner) | ast.Subscript(value=owner)):
            yield owner
        case ast.Expr(ast.Call(ast.Attribute(owner, method))) if method in CHANGING_METHODS:
            yield owner


def _owners(node: ast.expr, cells: Cells) -> list[object]:
    """Return the objects along `a.b.c`, as far as they are known without executing anything."""
    match node:
        case ast.Name(name):
            return [cells.variables.get(name)]
        case ast.Attribute(owner, name):
            found = _owners(owner, cells)
            return [*found, getattr(found[-1], "__dict__", {}).get(name)]
        case ast.Subscript(owner):
            return [*_owners(owner, cells), None]
    return [None]

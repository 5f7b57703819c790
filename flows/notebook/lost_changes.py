"""Find where cells have changed the objects of a user's module. Runs import it anew."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from types import ModuleType

from quorumlab.flows.config.imported.sources import is_own, sources_of
from quorumlab.flows.notebook.cells import Cells
from quorumlab.sim_core.text.messages import shortened

CHANGING_METHODS = ("update", "append", "extend", "insert", "add", "remove", "pop", "clear")


def lost_changes(
    cells: Cells, modules: Iterable[ModuleType], passed: Sequence[object]
) -> list[str]:
    """Return a warning for each changed file that runs import. `passed` objects reach them anyway."""
    homes: dict[int, str] = {}
    for source in (each for module in filter(is_own, modules) for each in sources_of(module)):
        if vars(source.module) is not cells.variables:
            members = (v for v in vars(source.module).values() if not isinstance(v, ModuleType))
            homes = dict.fromkeys(map(id, [source.module, *members]), source.path.name) | homes
    lines: dict[str, str] = {}
    for statement in cells.executed:
        match statement:
            case ast.Expr(ast.Call(function, [module])) if ast.unparse(function).endswith("reload"):
                lines.pop(homes.get(id(_owners(module, cells)[-1]), ""), None)
        for target in _changed_by(statement):
            owners = [id(each) for each in _owners(target, cells) if each is not None]
            if owners and owners[0] in homes and not {*owners} & {*map(id, passed)}:
                lines[homes[owners[0]]] = shortened(ast.unparse(statement))
    return [
        f"`{line}` does not reach the runs, which import {file} anew. "
        "Make this change in that file or inside the model, or pass the value as a parameter."
        for file, line in lines.items()
    ]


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

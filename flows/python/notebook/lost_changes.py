"""Find where cells or a script have changed a module in a way that runs miss.

Runs import the user's modules anew. After `import rates` and `rates.TABLE["a"] = 2` in a cell, the model
gives other numbers by hand than in its runs. The values in memory do not always show this, because a model
may fill such a table itself. So the executed statements are searched for:

- assignments to an attribute or item of such a module, and calls such as `.update()` on its objects;
- calls for their effect, such as `rates.load("b.yaml")`, if the function's source changes a global
  variable or its own object.

The object may be named through an alias, as after `table = rates.TABLE`. `aliases_changed` finds those, and
the model's file gets their present content. A later `reload` of the module undoes a change. The search
reads only source, and can be wrong, so its findings are warnings.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path
from types import FunctionType, ModuleType
from typing import NamedTuple

from quorumlab.flows.python.imported.bytecode import functions_in
from quorumlab.flows.python.imported.sources import (
    DEFINITIONS,
    FUNCTIONS,
    file_of,
    is_own,
    names_bound_by,
    sources_of,
)
from quorumlab.flows.python.notebook.cell_source import tree_of
from quorumlab.flows.python.notebook.cells import Cells, is_source_of
from quorumlab.flows.python.notebook.lookups import iterated_by, root_of, value_at
from quorumlab.flows.python.notebook.module_parts import ModuleParts
from quorumlab.flows.python.notebook.set_up import CHANGING_METHODS, SetUp
from quorumlab.sim_core.text.messages import shortened
from quorumlab.sim_core.user_models.model_process.protocol import is_own_file

OWN_OBJECT = ("self", "cls")


class LostChange(NamedTuple):
    """A statement whose effect on a module the runs do not have."""

    statement: ast.AST
    file: str
    """The user's file that the statement changes. Empty for a library."""

    def __str__(self) -> str:
        line = shortened(ast.unparse(self.statement).partition("\n")[0])
        if not self.file:
            return f"`{line}` does not reach the runs. Make this call inside the model."
        return (
            f"`{line}` does not reach the runs, which import {self.file} anew. "
            "Make this change in that file or inside the model, or pass the value as a parameter."
        )


class ChangedAlias(NamedTuple):
    """A statement that changes a part of a module through another name."""

    statement: ast.AST
    value: object
    """The part. If the name is the variable of a loop, all that the loop goes through."""
    file: str


def aliases_changed(cells: Cells, parts: ModuleParts) -> list[ChangedAlias]:
    """Return the statements like `ward["beds"] = 3`, where `ward` is `config.SETTINGS["ward"]`."""
    variables = cells.visible
    found = []
    for statement in cells.executed:
        for name in filter(None, map(root_of, _changed_by(statement))):
            value = variables.get(name)
            place = None if id(value) in cells.imported else parts.place_of(value)
            if place is None:
                continue
            for loop in (node for node in cells.executed if isinstance(node, ast.For)):
                if name in names_bound_by(loop.target) and statement in ast.walk(loop):
                    value = value_at(iterated_by(loop.iter), variables)
            found.append(ChangedAlias(statement, value, Path(file_of(sys.modules[place[0]])).name))
    return found


def lost_changes(
    cells: Cells,
    modules: Iterable[ModuleType],
    passed: Sequence[object],
    set_up: SetUp | None = None,
    aliases: Sequence[ChangedAlias] = (),
    copied: Collection[int] = (),
) -> list[LostChange]:
    """Return the last change of each file that runs import.

    `passed` objects reach them anyway, and so do those whose ids are `copied`.
    """
    homes: dict[int, str] = {}
    for source in (each for module in filter(is_own, modules) for each in sources_of(module)):
        members = (v for v in vars(source.module).values() if not isinstance(v, ModuleType))
        homes = dict.fromkeys(map(id, [source.module, *members]), source.path.name) | homes
    found: dict[str, ast.AST] = {}
    for statement in cells.executed:
        if set_up is not None and statement in set_up.carried:
            continue
        own = [alias for alias in aliases if alias.statement is statement]
        if own:
            lost = (
                a for a in own if id(a.value) not in copied and id(a.value) not in map(id, passed)
            )
            found |= {alias.file: statement for alias in lost}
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
        if changes_state(_function_at(name, cells), set()):
            yield name


def _function_at(name: ast.expr, cells: Cells) -> object:
    """Return the function of a name such as `rates.load`, which may be an object's method."""
    *owners, found = _owners(name, cells)
    if found is None and isinstance(name, ast.Attribute):
        found = inspect.getattr_static(owners[-1], name.attr, None)
    return found


def changes_state(value: object, seen: set[FunctionType]) -> bool:
    """Return whether a function of a user's module changes a global variable or its own object."""
    for function in set(functions_in(value)) - seen:
        code = function.__code__
        seen.add(function)
        if not is_own_file(code.co_filename):
            continue
        nodes = (node for node in ast.walk(tree_of(code)) if isinstance(node, FUNCTIONS))
        for node in (each for each in nodes if is_source_of(each, code)):
            if _sets_something(node, function, seen):
                return True
    return False


def _sets_something(
    node: ast.FunctionDef | ast.AsyncFunctionDef, function: FunctionType, seen: set[FunctionType]
) -> bool:
    parts = list(ast.walk(node))
    local = {part.arg for part in parts if isinstance(part, ast.arg)} - set(OWN_OBJECT)
    local |= {name for each in node.body for name in names_bound_by(each)}
    targets = [target for part in parts for target in _changed_by(part)]
    calls = [p.value for p in parts if isinstance(p, ast.Expr) and isinstance(p.value, ast.Call)]
    known = function.__globals__
    for call in calls:
        if ast.unparse(call.func).startswith(tuple(f"{name}._" for name in OWN_OBJECT)):
            return True  # a private method that is called for its effect
        if isinstance(call.func, ast.Name) and changes_state(known.get(call.func.id), seen):
            return True
    roots = {re.split(r"\W", ast.unparse(target))[0] for target in targets} - local
    values = (known[name] for name in roots & known.keys())
    return (
        any(isinstance(part, ast.Global) for part in parts)
        or not roots.isdisjoint((*OWN_OBJECT, "globals"))
        or any(not isinstance(value, ModuleType) or is_own(value) for value in values)
    )


def _changed_by(statement: ast.AST) -> Iterator[ast.expr]:
    match statement:
        case ast.Assign(targets=targets) | ast.Delete(targets=targets):
            yield from (t.value for t in targets if isinstance(t, ast.Attribute | ast.Subscript))
        case ast.AugAssign(target=ast.Attribute(value=owner) | ast.Subscript(value=owner)):
            yield owner
        case ast.Expr(ast.Call(ast.Name("setattr"), [owner, *_])):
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

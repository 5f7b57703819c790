"""Find changes that a notebook or script has made to a module, and that the runs would miss.

Runs import the user's modules again. After `import rates` and `rates.TABLE["a"] = 2` in a cell, the
model gives different results in the notebook than in its runs. A changed value in memory does not
prove that a cell changed it, because a model may fill such a table itself. So the executed
statements are searched for:

- assignments to an attribute or item of a user's module, and calls such as `.update()` on that
  module's objects;
- calls that are made for their side effects, such as `rates.load("b.yaml")`, if the function's
  source modifies a global variable or `self`;
- for a copied model, any other statement that sets a value which the model only reads, such as
  `table = rates.load("b.yaml")`, or a class whose base registers it (`inputs_changed`).

A statement may also modify a module's object through an alias, as after `table = rates.TABLE`.
`aliases_changed` finds these objects, and their current contents are written to the generated model
file. A later `reload` of the module undoes a change. The search only reads source code and can be
wrong, so its refusal says how to undo a harmless change (`refusals.py`).
"""

from __future__ import annotations

import ast
import inspect
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from types import FunctionType, ModuleType
from typing import NamedTuple

from quorumlab.flows.python.copying.cell_source import tree_of
from quorumlab.flows.python.copying.cells import Cells, is_source_of
from quorumlab.flows.python.copying.left_state import History
from quorumlab.flows.python.copying.lookups import iterated_by, root_of, value_at
from quorumlab.flows.python.copying.module_parts import ModuleParts
from quorumlab.flows.python.copying.set_up import CHANGING_METHODS, SetUp
from quorumlab.flows.python.imported.bytecode import functions_in
from quorumlab.flows.python.imported.sources import (
    DEFINITIONS,
    FUNCTIONS,
    is_own,
    names_bound_by,
    sources_of,
)
from quorumlab.sim_core.model_process.protocol import is_own_file
from quorumlab.sim_core.text.messages import shortened

OWN_OBJECT = ("self", "cls")


class LostChange(NamedTuple):
    """A statement that changes a module in this process, but not in the runs."""

    statement: ast.AST
    module: str
    """The name of the user's module that is changed, or an empty string for a library."""

    @property
    def line(self) -> str:
        """The start of the statement."""
        return shortened(ast.unparse(self.statement).partition("\n")[0])


class ChangedAlias(NamedTuple):
    """A statement that modifies an object of a module through an alias or a call."""

    statement: ast.AST
    value: object
    """The modified object. If the alias is a loop variable, this is the container that the loop
    iterates over."""
    module: str


def aliases_changed(cells: Cells, parts: ModuleParts) -> list[ChangedAlias]:
    """Return statements such as `ward["beds"] = 3`, where `ward` is `config.SETTINGS["ward"]`."""
    variables = cells.visible
    aliases = []
    for statement in cells.executed:
        for name in filter(None, map(root_of, _changed_by(statement))):
            value = variables.get(name)
            place = None if id(value) in cells.imported else parts.place_of(value)
            if place is None:
                continue
            for loop in (node for node in cells.executed if isinstance(node, ast.For)):
                if name in names_bound_by(loop.target) and statement in ast.walk(loop):
                    value = value_at(iterated_by(loop.iter), variables)
            aliases.append(ChangedAlias(statement, value, place[0]))
    return aliases


def inputs_changed(
    history: History, parts: ModuleParts, modules: Iterable[ModuleType], reaching: Collection[int]
) -> Iterator[ChangedAlias]:
    """Yield the statements that have set a value of the user's modules which the model only reads.

    Args:
        history: The caller's statements.
        parts: The objects of the modules.
        modules: The user's modules that the runs import.
        reaching: The IDs of the objects and classes that the runs get in their current state.
    """
    module_by_id = _module_by_id(modules)
    for statement, change in history.changed_by_caller:
        place = parts.place_of(change.holder)
        module = place[0] if place else module_by_id.get(id(change.holder), "")
        is_given = any(holder in reaching for holder, _ in change.way)
        if isinstance(statement, ast.ClassDef):  # its copy registers itself again
            is_given |= id(history.cells.variables.get(statement.name)) in reaching
        if module in module_by_id.values() and not is_given and history.is_input(change):
            yield ChangedAlias(statement, change.holder, module)


def lost_changes(
    cells: Cells,
    modules: Iterable[ModuleType],
    passed: Sequence[object],
    set_up: SetUp | None = None,
    aliases: Sequence[ChangedAlias] = (),
    copied: Collection[int] = (),
) -> list[LostChange]:
    """Return the changes that the runs miss.

    For each of the user's modules, only the last such change is listed. The list also includes the
    library settings that the runs cannot repeat.

    Args:
        cells: The notebook or script to search.
        modules: The modules that the runs import.
        passed: The objects that are passed as parameters. Changes to them do reach the runs.
        set_up: The settings that the caller has made in other modules. The model file repeats some
            of these settings.
        aliases: The results of `aliases_changed` and `inputs_changed`.
        copied: The IDs of the objects whose current contents are in the model file. Changes to them
            reach the runs too.
    """
    module_by_id = _module_by_id(modules)
    last_changes: dict[str, ast.AST] = {}
    for statement in cells.executed:
        if statement in cells.ahead:
            continue
        if set_up is not None and statement in set_up.carried:
            continue
        statement_aliases = [alias for alias in aliases if alias.statement is statement]
        if statement_aliases:
            lost = (
                a
                for a in statement_aliases
                if id(a.value) not in copied and id(a.value) not in map(id, passed)
            )
            last_changes |= {alias.module: statement for alias in lost}
            continue
        match statement:
            case ast.Expr(ast.Call(function, [module])) if ast.unparse(function).endswith("reload"):
                last_changes.pop(module_by_id.get(id(_owners(module, cells)[-1]), ""), None)
        for target in (*_changed_by(statement), *_setters_in(statement, cells)):
            owners = [id(owner) for owner in _owners(target, cells) if owner is not None]
            if owners and owners[0] in module_by_id and not {*owners} & {*map(id, passed)}:
                last_changes[module_by_id[owners[0]]] = statement
    of_libraries = [LostChange(statement, "") for statement in (set_up.left_out if set_up else ())]
    return [
        LostChange(statement, module) for module, statement in last_changes.items()
    ] + of_libraries


def _module_by_id(modules: Iterable[ModuleType]) -> dict[int, str]:
    """Return the name of a user's module by the ID of the module, its namespace, or any of its values."""
    names: dict[int, str] = {}
    for source in (source for module in filter(is_own, modules) for source in sources_of(module)):
        namespace = vars(source.module)
        members = (value for value in namespace.values() if not isinstance(value, ModuleType))
        owned = map(id, [source.module, namespace, *members])
        names = dict.fromkeys(owned, source.module.__name__) | names
    return names


def _setters_in(statement: ast.AST, cells: Cells) -> Iterator[ast.expr]:
    """Yield the state-changing functions that a statement calls or uses as decorators."""
    called = statement.decorator_list if isinstance(statement, DEFINITIONS) else []
    if isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Call):
        called = [statement.value]
    for expression in called:
        name = expression.func if isinstance(expression, ast.Call) else expression
        if changes_state(_function_at(name, cells), set()):
            yield name


def _function_at(name: ast.expr, cells: Cells) -> object:
    """Return the function or method that a name such as `rates.load` refers to."""
    *owners, function = _owners(name, cells)
    if function is None and isinstance(name, ast.Attribute):
        function = inspect.getattr_static(owners[-1], name.attr, None)
    return function


def changes_state(value: object, seen: set[FunctionType]) -> bool:
    """Return whether a function from a user's module modifies a global variable or `self`.

    Args:
        value: The function, or an object that wraps it.
        seen: The functions that have already been checked, to stop recursion. It is updated in
            place.
    """
    for function in set(functions_in(value)) - seen:
        code = function.__code__
        seen.add(function)
        if not is_own_file(code.co_filename):
            continue
        nodes = (node for node in ast.walk(tree_of(code)) if isinstance(node, FUNCTIONS))
        for node in (candidate for candidate in nodes if is_source_of(candidate, code)):
            if _sets_something(node, function, seen):
                return True
    return False


def _sets_something(
    node: ast.FunctionDef | ast.AsyncFunctionDef, function: FunctionType, seen: set[FunctionType]
) -> bool:
    parts = list(ast.walk(node))
    local = {part.arg for part in parts if isinstance(part, ast.arg)} - set(OWN_OBJECT)
    local |= {name for statement in node.body for name in names_bound_by(statement)}
    targets = [target for part in parts for target in _changed_by(part)]
    calls = [p.value for p in parts if isinstance(p, ast.Expr) and isinstance(p.value, ast.Call)]
    global_variables = function.__globals__
    for call in calls:
        if ast.unparse(call.func).startswith(tuple(f"{name}._" for name in OWN_OBJECT)):
            return True  # a private method that is called for its effect
        if isinstance(call.func, ast.Name) and changes_state(
            global_variables.get(call.func.id), seen
        ):
            return True
    roots = {re.split(r"\W", ast.unparse(target))[0] for target in targets} - local
    values = (global_variables[name] for name in roots & global_variables.keys())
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
    """Given `a.b.c`, return the values of `a`, `a.b` and `a.b.c`.

    A value is None if it cannot be determined without executing code.
    """
    match node:
        case ast.Name(name):
            return [cells.variables.get(name)]
        case ast.Attribute(owner, name):
            outer_objects = _owners(owner, cells)
            return [*outer_objects, getattr(outer_objects[-1], "__dict__", {}).get(name)]
        case ast.Subscript(owner):
            return [*_owners(owner, cells), None]
    return [None]

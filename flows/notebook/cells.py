"""Find the statements in a notebook's cells that have defined or imported an object."""

from __future__ import annotations

import ast
import copy
import dis
import linecache
import sys
import warnings
from collections.abc import Iterator
from functools import cached_property, lru_cache
from types import CodeType, FunctionType
from typing import Any

from quorumlab.flows.config.imported.bytecode import functions_in
from quorumlab.flows.config.imported.sources import FUNCTIONS

FunctionNode = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
NO_SOURCE = "Python has not kept the source of {}"
IN_A_CELL = (
    "Run the cells that make it again, without a magic such as %%time. Or save it with its imports "
    "in a file (begin the cell with `%%writefile my_model.py`), and import it"
)


class CannotCarry(Exception):
    """An object cannot be written into a file. The arguments are the reason and the advice."""


class Cells:
    """The variables of a notebook or script, and the code that it has executed."""

    def __init__(self, variables: dict[str, Any]) -> None:
        self.variables = variables

    def has_defined(self, value: object) -> bool:
        """Return whether a value is a function or class from a cell."""
        if isinstance(value, FunctionType):
            return value.__globals__ is self.variables
        return isinstance(value, type) and value.__module__ == self.variables["__name__"]

    def functions_in(self, value: object) -> list[FunctionType]:
        """Return the functions from cells that a value is or wraps."""
        return list(filter(self.has_defined, functions_in(value)))

    def function_node(self, code: CodeType) -> FunctionNode:
        """Return a copy of the definition from which code was compiled.

        Raises:
            CannotCarry: there is none.
        """
        found = [node for node in ast.walk(_tree_of(code)) if is_source_of(node, code)]
        if not found:
            raise CannotCarry(NO_SOURCE.format(code.co_name), IN_A_CELL)
        innermost = found[-1]
        assert isinstance(innermost, FunctionNode)
        return copy.deepcopy(innermost)

    def class_node(self, kind: Any) -> ast.ClassDef | ast.Call:
        """Return a copy of a class's definition, or of a call such as `namedtuple("Place", "x y")`.

        A class knows no source, but its methods do. Without any, the latest of its name is taken.

        Raises:
            CannotCarry: there is none.
        """
        name = kind.__name__
        for member in getattr(kind, "__dict__", {}).values():
            for code in (function.__code__ for function in self.functions_in(member)):
                for node in ast.walk(_tree_of(code)):
                    if _makes(node, name) and any(is_source_of(n, code) for n in ast.walk(node)):
                        assert isinstance(node, ast.ClassDef | ast.Call)
                        return copy.deepcopy(node)
        for node in reversed(self._statements):
            target = ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else ""
            is_assigned = target == name or self.variables.get(target) is kind
            if _makes(made := node.value if is_assigned else node, name):
                assert isinstance(made, ast.ClassDef | ast.Call)
                return copy.deepcopy(made)
        raise CannotCarry(NO_SOURCE.format(name), IN_A_CELL)

    @cached_property
    def imported(self) -> dict[int, tuple[str, str]]:
        """The module and name of what cells have got with `from ... import`, by the object's id."""
        found: dict[int, tuple[str, str]] = {}
        for node in self._statements:
            if isinstance(node, ast.ImportFrom) and node.module in sys.modules:
                members, names = vars(sys.modules[node.module]), {each.name for each in node.names}
                for name in sorted(members if "*" in names else names & members.keys()):
                    found.setdefault(id(members[name]), (node.module, name))
        return found

    @cached_property
    def executed(self) -> list[ast.AST]:
        """The statements of all cells, without the bodies of functions."""
        return [node for tree in self._trees for node in _statements_in(tree, FUNCTIONS)]

    @cached_property
    def _statements(self) -> list[Any]:
        return [node for tree in self._trees for node in _statements_in(tree)]

    @cached_property
    def _trees(self) -> list[ast.Module]:
        """All cells, in the order in which they were executed."""
        script = "".join(linecache.getlines(self.variables.get("__file__", "")))
        return list(map(_parsed, self.variables.get("_ih", [script])))  # IPython's `In`


def is_source_of(node: ast.AST, code: CodeType) -> bool:
    """Return whether a node defines the function of some code. A line may have several lambdas."""
    if isinstance(node, FUNCTIONS):
        first = node.decorator_list[0] if node.decorator_list else node
        return (node.name, first.lineno) == (code.co_name, code.co_firstlineno)
    if not isinstance(node, ast.Lambda):
        return False
    body = node.body
    start, end = (body.lineno, body.col_offset), (body.end_lineno, body.end_col_offset)
    steps = (step for step in dis.get_instructions(code) if step.opname != "RETURN_VALUE")
    places = (at for step in steps if (at := step.positions) and at.end_col_offset)
    return (code.co_name, code.co_firstlineno) == ("<lambda>", node.lineno) and all(
        start <= (at.lineno, at.col_offset) and (at.end_lineno, at.end_col_offset) <= end
        for at in places
    )


def _makes(node: ast.AST, name: str) -> bool:
    if isinstance(node, ast.Call) and node.args:
        return isinstance(node.args[0], ast.Constant) and node.args[0].value == name
    return isinstance(node, ast.ClassDef) and node.name == name


def _statements_in(node: ast.AST, skipped: tuple[type, ...] = ()) -> Iterator[ast.AST]:
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, (ast.expr, *skipped)):
            yield child
            yield from _statements_in(child, skipped)


def _tree_of(code: CodeType) -> ast.Module:
    return _parsed("".join(linecache.getlines(code.co_filename)))


@lru_cache(maxsize=1_000)
def _parsed(text: str) -> ast.Module:
    try:
        with warnings.catch_warnings(action="ignore"):  # the cell has shown them
            return ast.parse(text)
    except (SyntaxError, ValueError):  # such a cell has defined nothing
        return ast.Module([], [])

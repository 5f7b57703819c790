"""Find the statements of `__main__` that have defined or imported an object.

`__main__` is a notebook, a prompt or a script. A script counts as one cell.

Cells run in any order and are edited in between, so the latest `def grow` need not be the source of the
function that the model calls. The search therefore starts from the object. A function's code object names
its cell and its first line, which lead to the very statement. A class is found through its methods.
"""

from __future__ import annotations

import ast
import builtins
import copy
import dis
import sys
import threading
import traceback
from functools import cached_property
from importlib.util import resolve_name
from types import CodeType, FrameType, FunctionType
from typing import Any

from quorumlab.flows.python.imported.bytecode import functions_in
from quorumlab.flows.python.imported.sources import FUNCTIONS
from quorumlab.flows.python.notebook.cell_source import (
    marimo_cells,
    parsed,
    text_of,
    tree_of,
    with_private_names,
)
from quorumlab.flows.python.notebook.script import Script, statements_in

FunctionNode = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
MAIN = "__main__"
NO_SOURCE = "Python has not kept the source of {}"
IN_A_CELL = (
    "Run the cells that make it again, without a magic such as %%time. Or save it with its imports "
    "in a file (begin the cell with `%%writefile my_model.py`), and import it"
)


class CannotCarry(Exception):
    """An object cannot be written into a file. The arguments are the reason and the advice."""


class Cells:
    """The variables of a notebook or script, and the source that it has executed."""

    def __init__(self, variables: dict[str, Any]) -> None:
        self.variables = variables
        self.module_name = variables.get("__name__", MAIN)  # `%run` removes it
        self.script = Script.running_in(variables)

    @classmethod
    def of(cls, model: object = None) -> Cells:
        """Return the `__main__` in which a model was defined, by default the one that is running.

        They differ after IPython's `%run`, and under `python -m cProfile`.
        """
        members = list(vars(model).values()) if isinstance(model, type) else [model]
        for function in (each for member in members for each in functions_in(member)):
            if function.__module__ == function.__globals__.get("__name__", MAIN) == MAIN:
                return cls(function.__globals__)
        return cls(vars(sys.modules[MAIN]))

    def builtin_behind(self, value: object) -> str | None:
        """Return the name of the builtin that the shell has replaced by a value, as IPython does `open`."""
        shell = getattr(self.variables.get("get_ipython"), "__self__", None)
        for name, hidden in getattr(shell, "user_ns_hidden", {}).items():
            if (
                hidden is value
                and callable(value)
                and hasattr(builtins, name)
                and name != "get_ipython"
                and not name.startswith("_")
            ):
                return str(name)
        return None

    def origin_of(self, node: ast.ImportFrom) -> str:
        """Return the full name of the module from which a statement imports."""
        name = "." * node.level + (node.module or "")
        package = self.variables.get("__package__")
        return (
            resolve_name(name, package)
            if package and package.count(".") + 1 >= node.level
            else name
        )

    def has_defined(self, value: object) -> bool:
        """Return whether a value is a function or class from a cell."""
        if isinstance(value, FunctionType):
            return value.__globals__ is self.variables
        return isinstance(value, type) and value.__module__ == self.module_name

    def functions_in(self, value: object) -> list[FunctionType]:
        """Return the functions from cells that a value is or wraps."""
        return list(filter(self.has_defined, functions_in(value)))

    def function_node(self, code: CodeType) -> FunctionNode:
        """Return a copy of the definition from which a code object was compiled.

        Raises:
            CannotCarry: there is none.
        """
        found = [node for node in ast.walk(tree_of(code)) if is_source_of(node, code)]
        if not found:
            raise CannotCarry(NO_SOURCE.format(code.co_name), IN_A_CELL)
        innermost = found[-1]
        assert isinstance(innermost, FunctionNode)
        return copy.deepcopy(innermost)

    def class_node(self, kind: Any) -> ast.ClassDef | ast.Call:
        """Return a copy of a class's definition, or of a call such as `namedtuple("Place", "x y")`.

        A class knows no source, but its methods do. For a class without methods, the latest definition
        of its name is taken.

        Raises:
            CannotCarry: there is none.
        """
        name = kind.__name__
        for member in getattr(kind, "__dict__", {}).values():
            for code in (function.__code__ for function in self.functions_in(member)):
                for node in ast.walk(tree_of(code)):
                    if _makes(node, name) and any(is_source_of(n, code) for n in ast.walk(node)):
                        assert isinstance(node, ast.ClassDef | ast.Call)
                        return copy.deepcopy(node)
        trees = (with_private_names(text, [name]) for text in self._texts)
        for node in reversed([node for tree in trees for node in statements_in(tree)]):
            target = ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else ""
            is_assigned = target == name or self.variables.get(target) is kind
            made = node.value if isinstance(node, ast.Assign) and is_assigned else node
            if _makes(made, name):
                assert isinstance(made, ast.ClassDef | ast.Call)
                return copy.deepcopy(made)
        raise CannotCarry(NO_SOURCE.format(name), IN_A_CELL)

    @cached_property
    def imported(self) -> dict[int, tuple[str, str]]:
        """The module and name of what cells have got with `from ... import`, by the object's id."""
        found: dict[int, tuple[str, str]] = {}
        for node in self._statements:
            if isinstance(node, ast.ImportFrom) and (origin := self.origin_of(node)) in sys.modules:
                members = vars(sys.modules[origin])
                names = {each.name for each in node.names}
                for name in sorted(members if "*" in names else names & members.keys()):
                    found.setdefault(id(members[name]), (origin, name))
        return found

    @cached_property
    def executed(self) -> list[ast.AST]:
        """The statements of all cells. Of the bodies of functions, only those that a script calls itself."""
        blocks = [*map(parsed, self._texts), *(self.script.called if self.script else ())]
        return [node for block in blocks for node in statements_in(block, FUNCTIONS)]

    @property
    def blocks(self) -> list[list[ast.stmt]]:
        """The statements of each cell, in the order in which the cells were executed."""
        return [parsed(text).body for text in self._texts]

    @property
    def frames(self) -> list[FrameType]:
        """The call stack, from the outermost frame inwards."""
        innermost = sys._current_frames()[threading.main_thread().ident or 0]  # noqa: SLF001 - documented
        return [frame for frame, _ in traceback.walk_stack(innermost)][::-1]

    @property
    def visible(self) -> dict[str, Any]:
        """The variables, with the local ones of running functions such as `main()`."""
        found = dict(self.variables)
        for frame in self.frames:
            if frame.f_globals is self.variables:
                found |= frame.f_locals
        return found

    @cached_property
    def _statements(self) -> list[ast.AST]:
        return [node for text in self._texts for node in statements_in(parsed(text))]

    @cached_property
    def _texts(self) -> list[str]:
        """All cells, in the order in which they were executed."""
        if "_ih" in self.variables:  # IPython's `In`
            return list(self.variables["_ih"])
        if "__marimo__" in self.variables:
            return marimo_cells()
        functions = filter(self.has_defined, list(self.variables.values()))
        files = [f.__code__.co_filename for f in functions if isinstance(f, FunctionType)]
        files.append(self.variables.get("__file__") or "")  # Python removes it after the script
        return list(dict.fromkeys(map(text_of, dict.fromkeys(files))))


def is_source_of(node: ast.AST, code: CodeType) -> bool:
    """Return whether a node defines the function of a code object. A line may have several lambdas."""
    if isinstance(node, FUNCTIONS):
        first = node.decorator_list[0] if node.decorator_list else node
        return (node.name, first.lineno) == (code.co_name, code.co_firstlineno)
    if not isinstance(node, ast.Lambda):
        return False
    body = node.body
    start = (body.lineno, body.col_offset)
    end = (body.end_lineno, body.end_col_offset)
    steps = (step for step in dis.get_instructions(code) if step.opname != "RETURN_VALUE")
    positions = (step.positions for step in steps)
    places = (at for at in positions if at and at.end_col_offset)
    return (code.co_name, code.co_firstlineno) == ("<lambda>", node.lineno) and all(
        start <= (at.lineno, at.col_offset) and (at.end_lineno, at.end_col_offset) <= end
        for at in places
    )


def _makes(node: ast.AST, name: str) -> bool:
    if isinstance(node, ast.Call) and node.args:
        return isinstance(node.args[0], ast.Constant) and node.args[0].value == name
    return isinstance(node, ast.ClassDef) and node.name == name

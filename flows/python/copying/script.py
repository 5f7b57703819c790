"""Identify the running script, and which of its statements have been executed.

Even if `__main__.__file__` names a `.py` file, `__main__` need not be a script: marimo and VS
Code's `# %%` cells set `__file__` too. So a script is recognised by the call stack, which must
contain the top level of that same file.
"""

from __future__ import annotations

import ast
import sys
import threading
import traceback
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from types import FrameType
from typing import Any

from quorumlab.flows.python.copying.cell_source import parsed, text_of
from quorumlab.flows.python.imported.sources import FUNCTIONS, is_guard

Position = tuple[int, int]
"""A line and a column."""


@dataclass(frozen=True)
class Script:
    """A file that Python executes as `__main__`."""

    path: Path
    tree: ast.Module
    calls: tuple[Position, ...]
    """The end position of each of the script's calls on the stack, the outermost first."""

    @classmethod
    def running_in(cls, variables: dict[str, Any]) -> Script | None:
        """Return the script with these global variables, or None for a notebook or a prompt."""
        file = variables.get("__file__")
        if not isinstance(file, str) or not file.endswith(".py") or "_ih" in variables:
            return None
        innermost = sys._current_frames()[threading.main_thread().ident or 0]  # noqa: SLF001 - documented
        stack = (frame for frame, _ in traceback.walk_stack(innermost))
        frames = [frame for frame in stack if frame.f_globals is variables][::-1]
        path = Path(file).absolute()
        if not frames or Path(frames[0].f_code.co_filename).absolute() != path:
            return None
        tree = parsed(text_of(frames[0].f_code.co_filename))
        return cls(path.parent.resolve() / path.name, tree, tuple(map(_position_of, frames)))

    @cached_property
    def guarded(self) -> list[ast.stmt]:
        """The statements under `if __name__ == "__main__":`."""
        return [statement for node in self.tree.body if is_guard(node) for statement in node.body]

    @cached_property
    def imported(self) -> list[ast.stmt]:
        """The statements outside the guard that have been executed, and that an import would execute.

        The list is empty if an import would start the experiment again.
        """
        if not any(_contains(statement, self.calls[0]) for statement in self.guarded):
            return []
        above = (node for node in self.tree.body if node.lineno < self.calls[0][0])
        return [node for node in above if not is_guard(node)]

    @cached_property
    def passed(self) -> list[ast.stmt]:
        """The statements that have certainly been executed.

        These precede a call that is now on the stack, in the same block or in an enclosing block.
        """
        statements = (
            statement for call in self.calls for statement in _statements_before(self.tree, call)
        )
        return list(dict.fromkeys(statements))

    @cached_property
    def ahead(self) -> set[ast.AST]:
        """The statements that have certainly not been executed, because they follow the running call."""
        names = [node.id for node in ast.walk(self.tree) if isinstance(node, ast.Name)]
        found: set[ast.AST] = set()
        for call in self.calls:
            node: ast.AST = self.tree
            while inner := next(
                (c for c in statements_in(node) if hasattr(c, "lineno") and _contains(c, call)),
                None,
            ):
                is_repeated = isinstance(node, FUNCTIONS) and names.count(node.name) != 1
                if is_repeated or isinstance(node, ast.For | ast.While):
                    return found
                if not isinstance(inner, FUNCTIONS):  # a definition may stand above its callers
                    later = (c for c in ast.iter_child_nodes(node) if _begins_after(c, call))
                    found.update(*([c, *statements_in(c, FUNCTIONS)] for c in later))
                node = inner
            if isinstance(node, ast.For | ast.While):
                return found
        return found

    @cached_property
    def called(self) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
        """The functions that are part of the script's own flow, such as `main()` and `load_data()`.

        These are the functions on the call stack, and the functions that are called only for their
        side effects, in a statement that consists of just the call.
        """
        functions = {node.name: node for node in ast.walk(self.tree) if isinstance(node, FUNCTIONS)}
        called_functions = [
            f for f in functions.values() if any(_contains(f, call) for call in self.calls[1:])
        ]
        pending: list[ast.AST] = [self.tree, *called_functions]
        while pending:
            for node in statements_in(pending.pop(), FUNCTIONS):
                match node:
                    case ast.Expr(ast.Call(ast.Name(name))) if name in functions:
                        if functions[name] not in called_functions:
                            called_functions.append(functions[name])
                            pending.append(functions[name])
        return called_functions


def statements_in(node: ast.AST, unopened: tuple[type, ...] = ()) -> Iterator[ast.AST]:
    """Yield the statements in a node in order, without entering nodes of the `unopened` types."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield child
            if not isinstance(child, unopened):
                yield from statements_in(child, unopened)


def _position_of(frame: FrameType) -> Position:
    instructions = list(frame.f_code.co_positions())
    _, line, _, column = instructions[frame.f_lasti // 2]  # an instruction has two bytes
    return line or frame.f_lineno, column or 0


def _begins_after(node: ast.AST, position: Position) -> bool:
    is_executed = isinstance(node, ast.stmt) and not isinstance(node, FUNCTIONS)
    return is_executed and (node.lineno, node.col_offset) > position  # type: ignore[attr-defined]


def _contains(node: Any, position: Position) -> bool:
    end = node.end_lineno or 0, node.end_col_offset or 0
    return bool((node.lineno, node.col_offset) <= position <= end)


def _statements_before(node: ast.AST, position: Position) -> Iterator[ast.stmt]:
    """Yield the statements before a position, in its block and in all enclosing blocks."""
    for field in ("body", "orelse", "handlers", "finalbody"):
        block = getattr(node, field, [])
        for n_earlier, child in enumerate(block):
            if _contains(child, position):
                yield from (
                    earlier for earlier in block[:n_earlier] if isinstance(earlier, ast.stmt)
                )
                yield from _statements_before(child, position)
                return

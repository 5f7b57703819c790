"""The script that is running, and how far it has come.

`__main__` with a `.py` file need not be a script: marimo and VS Code's `# %%` cells set `__file__` too.
So a script is recognised by the call stack, on which the top level of that very file is at work.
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

from quorumlab.flows.python.imported.sources import FUNCTIONS, is_guard
from quorumlab.flows.python.notebook.cell_source import parsed, text_of

Position = tuple[int, int]
"""A line and a column."""


@dataclass(frozen=True)
class Script:
    """A file that Python executes as `__main__`."""

    path: Path
    tree: ast.Module
    calls: tuple[Position, ...]
    """Where its calls on the stack end, from the top level inwards."""

    @classmethod
    def running_in(cls, variables: dict[str, Any]) -> Script | None:
        """Return the script that has these variables, or None if they are those of cells or a prompt."""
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
        return [each for node in self.tree.body if is_guard(node) for each in node.body]

    @cached_property
    def imported(self) -> list[ast.stmt]:
        """The statements that an import would execute. Empty if that would start the experiment again."""
        if not any(_contains(each, self.calls[0]) for each in self.guarded):
            return []
        return [node for node in self.tree.body if not is_guard(node)]

    @cached_property
    def passed(self) -> list[ast.stmt]:
        """The statements that have certainly been executed: those before the call, in its own blocks."""
        found = (each for call in self.calls for each in _before(self.tree, call))
        return list(dict.fromkeys(found))

    @cached_property
    def called(self) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
        """The functions that do the script's own work, such as `main()` and `load_data()`.

        They are on the call stack, or called for their effects: as a whole statement.
        """
        functions = {node.name: node for node in ast.walk(self.tree) if isinstance(node, FUNCTIONS)}
        found = [
            f for f in functions.values() if any(_contains(f, call) for call in self.calls[1:])
        ]
        pending: list[ast.AST] = [self.tree, *found]
        while pending:
            for node in statements_in(pending.pop(), FUNCTIONS):
                match node:
                    case ast.Expr(ast.Call(ast.Name(name))) if name in functions:
                        if functions[name] not in found:
                            found.append(functions[name])
                            pending.append(functions[name])
        return found


def statements_in(node: ast.AST, unopened: tuple[type, ...] = ()) -> Iterator[ast.AST]:
    """Yield the statements in a node, in their order, but not those inside `unopened` kinds of them."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield child
            if not isinstance(child, unopened):
                yield from statements_in(child, unopened)


def _position_of(frame: FrameType) -> Position:
    instructions = list(frame.f_code.co_positions())
    _, line, _, column = instructions[frame.f_lasti // 2]  # each has two bytes
    return line or frame.f_lineno, column or 0


def _contains(node: ast.stmt, position: Position) -> bool:
    end = node.end_lineno or 0, node.end_col_offset or 0
    return (node.lineno, node.col_offset) <= position <= end


def _before(node: ast.AST, position: Position) -> Iterator[ast.stmt]:
    """Yield the statements before a position, in the block that has it and in the blocks around that."""
    for field in ("body", "orelse", "handlers", "finalbody"):
        block = getattr(node, field, [])
        for n_earlier, child in enumerate(block):
            if _contains(child, position):
                yield from (each for each in block[:n_earlier] if isinstance(each, ast.stmt))
                yield from _before(child, position)
                return

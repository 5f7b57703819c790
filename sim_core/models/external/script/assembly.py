"""Put a script together: its main function, the definitions that this needs, and their imports."""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Iterator, Sequence
from functools import cache
from textwrap import indent
from typing import NamedTuple

from quorumlab.sim_core.models.external.script.parts import (
    agents,
    editing,
    reading,
    seeding,
    starting,
)
from quorumlab.sim_core.models.external.worker import protocol, report, tables, text, units

VARIABLES = ("main", "top", "model", "result", "simulator", "step", "printed", "before", "seed_globals", "METRICS", "NOTEBOOK", "numpy", "torch", "ciw", "pattern", "path", "name", "collector", "named", "earlier", "state")  # fmt: skip
"""Names that main functions use."""


class Definition(NamedTuple):
    """A function, class, constant or import that a script can get."""

    source: str
    needs: set[str]
    is_import: bool = False


@cache
def _definitions() -> dict[str, Definition]:
    """Return all definitions by name, each after the constants that it needs."""
    found: dict[str, Definition] = {}
    for module in (starting, seeding, editing, agents, reading, units, tables, text):
        for name, definition in _defined_in(inspect.getsource(module)):
            assert found.setdefault(name, definition) == definition, f"{name} is defined twice"
    others = dict(
        [*_defined_in(inspect.getsource(report)), *_defined_in(inspect.getsource(protocol))]
    )
    return found | {name: others[name] for name in ("Values", "Unusable", "MAX_NESTED", "is_label")}


def _defined_in(source: str) -> Iterator[tuple[str, Definition]]:
    lines = source.splitlines()
    for node in ast.parse(source).body:
        first = min(each.lineno for each in (node, *getattr(node, "decorator_list", ())))
        code = "\n".join(lines[first - 1 : node.end_lineno])
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            yield node.name, Definition(code, _globals_in(node))
        elif isinstance(node, ast.Assign):
            yield ast.unparse(node.targets[0]), Definition(code, _globals_in(node.value))
        elif isinstance(node, ast.ImportFrom) and _is_standard(node):
            for name in (each.name for each in node.names):
                yield name, Definition(f"from {node.module} import {name}", set(), is_import=True)


def _is_standard(node: ast.ImportFrom) -> bool:
    return not node.level and str(node.module).partition(".")[0] in sys.stdlib_module_names


def _globals_in(tree: ast.AST) -> set[str]:
    """Return the names that code needs from its module. Annotations are never evaluated."""
    used, own, pending = set[str](), set[str](), [tree]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Name):
            (own if isinstance(node.ctx, ast.Store) else used).add(node.id)
        elif isinstance(node, ast.arg | ast.alias):
            own.add(node.arg if isinstance(node, ast.arg) else node.asname or node.name)
        elif isinstance(node, ast.FunctionDef) and node is not tree:
            own.add(node.name)
        skipped = getattr(node, "annotation", None), getattr(node, "returns", None)
        pending += (each for each in ast.iter_child_nodes(node) if each not in skipped)
    return used - own


@cache
def taken_names() -> list[str]:
    """Return the names under which a script cannot import the user's functions and classes."""
    used = {name for each in _definitions().values() for name in each.needs}
    return sorted({*VARIABLES, *_definitions(), *used, "importlib", "inspect"})


def assembled(heading: str, constants: Sequence[str], body: Sequence[str]) -> str:
    """Return a script whose main function has these lines."""
    main, known = "def main():\n" + indent("\n".join(body), "    "), _definitions()
    used, pending = set[str](), _globals_in(ast.parse(main))
    while pending:
        used |= pending
        pending = {name for each in pending & known.keys() for name in known[each].needs} - used
    needed = [definition for name, definition in known.items() if name in used]
    imports = [f"import {name}" for name in sorted(used & sys.stdlib_module_names - known.keys())]
    imports += sorted(each.source for each in needed if each.is_import)
    top = [heading, "from __future__ import annotations", "\n".join(imports), *constants]
    others = [each.source for each in needed if not each.is_import]
    return "\n\n\n".join(
        ["\n\n".join(top), main, *others, 'if __name__ == "__main__":\n    main()\n']
    )

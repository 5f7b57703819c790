"""Whether a model's code can end its run. Every Mesa model has `running`, but few ever clear it.

The answer decides only about a warning, and never about a result.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from ..hooks import is_from
from ..protocol import is_own_file
from .loading import loaded_files
from .source import syntax_trees

FLAG = "running"


def can_end_itself(model_class: type, agent_classes: Iterable[type] = ()) -> bool:
    """Return whether `running` is computed, or the model's code sets it to anything but True.

    For an AgentPy model, a use of `stop()` counts too.
    """
    if isinstance(inspect.getattr_static(model_class, FLAG, None), property):
        return True
    has_stop = is_from(model_class, "agentpy")
    trees = _trees(_files_of([model_class, *agent_classes]))
    own = {base.__name__ for base in model_class.__mro__}
    return any(
        owner is None or owner in own or not _is_self(holder)  # an agent may have its own flag
        for tree in trees
        for node, owner in _nodes(tree)
        for holder in _ended_by(node, has_stop=has_stop)
    )


def _files_of(classes: Iterable[type]) -> Iterator[str]:
    """Yield the loaded files of the project, and of the packages that define these classes."""
    names = {base.__module__ for each in classes for base in each.__mro__}
    packages = tuple(
        f"{getattr(sys.modules.get(name), '__package__', None) or name}."
        for name in names
        if name.partition(".")[0] not in ("mesa", "mesa_geo", "agentpy") or ".examples" in name
    )
    for name, file in loaded_files().items():
        is_of_project = is_own_file(file) and not _is_quorumlab(name)
        is_of_model = is_of_project or f"{name}.".startswith(packages)
        if file.endswith(".py") and is_of_model and Path(file).is_file():
            yield file


def _is_quorumlab(module: str) -> bool:
    """Return whether a module is ours. In a clone, its place does not show that it is a library."""
    return module.strip(".").partition(".")[0] == "quorumlab"


def _trees(files: Iterable[str]) -> Iterator[ast.AST]:
    """Yield the code of these files, and of the project's modules that they may import later."""
    pending = list(files)
    seen = set[str]()
    folders = [Path(each) for each in sys.path if is_own_file(f"{each}/")]
    while pending:
        file = pending.pop()
        if file in seen:
            continue
        seen.add(file)
        if is_own_file(file):
            for tree in syntax_trees([file]):
                yield tree
                pending += _imported(tree, Path(file), folders)
        elif re.search(rb"running|\.stop\b", Path(file).read_bytes()):  # a library may be large
            yield from syntax_trees([file])


def _imported(tree: ast.AST, file: Path, folders: list[Path]) -> Iterator[str]:
    """Yield the files that the imports in a tree may mean. Not all of them exist."""
    for node, _ in _nodes(tree):
        if not isinstance(node, (ast.Import, ast.ImportFrom)):
            continue
        module = getattr(node, "module", None) or ""
        level = getattr(node, "level", 0)
        for folder in list(file.parents)[level - 1 : level] if level else folders:
            for name in (module, *(f"{module}.{each.name}" for each in node.names)):
                path = folder.joinpath(*name.split("."))
                if level or (path != folder and not _is_quorumlab(name)):
                    yield from filter(is_own_file, (f"{path}.py", f"{path}/__init__.py"))


def _nodes(tree: ast.AST) -> Iterator[tuple[ast.AST, str | None]]:
    """Yield each node with the name of its class, without what only a main program executes."""
    pending: list[tuple[ast.AST, str | None]] = [(tree, None)]
    while pending:
        node, owner = pending.pop()
        if isinstance(node, ast.If) and ast.unparse(node.test) == "__name__ == '__main__'":
            continue
        yield node, owner
        owner = node.name if isinstance(node, ast.ClassDef) else owner
        pending += [(child, owner) for child in ast.iter_child_nodes(node)]


def _ended_by(node: ast.AST, *, has_stop: bool) -> Iterator[ast.AST]:
    """Yield the expressions whose `running` a node may clear."""
    if isinstance(node, ast.Assign):
        for target in node.targets:
            yield from _cleared(target, node.value)
    elif isinstance(node, (ast.AnnAssign, ast.AugAssign)) and node.value is not None:
        yield from _cleared(node.target, node.value)
    elif isinstance(node, ast.Call) and getattr(node.func, "id", "") == "setattr":
        if len(node.args) == 3 and _value(node.args[1]) == FLAG and not _value(node.args[2]):
            yield node.args[0]
    elif has_stop and isinstance(node, ast.Attribute) and node.attr == "stop":
        yield node.value


def _cleared(target: ast.AST, value: ast.AST) -> Iterator[ast.AST]:
    if isinstance(target, (ast.Tuple, ast.List)):
        values = getattr(value, "elts", ())
        for place, part in enumerate(target.elts):
            yield from _cleared(part, values[place] if len(values) == len(target.elts) else value)
    elif isinstance(target, ast.Attribute) and target.attr == FLAG and not _value(value):
        yield target.value


def _value(node: ast.AST) -> Any:
    """Return the value of a constant, and None for what is computed."""
    return node.value if isinstance(node, ast.Constant) else None


def _is_self(node: ast.AST) -> bool:
    return isinstance(node, ast.Name) and node.id == "self"

"""The hash of a model's code."""

from __future__ import annotations

import ast
import hashlib
import importlib.util
import json
import shlex
import shutil
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from .protocol import STDLIB, WORKER, Values, is_own_file


def code_of_modules() -> Values:
    """Return a hash of the model's modules and library versions, and the modules' files.

    Comments and formatting are ignored. Imports inside functions are included.
    """
    versions, files = {"python": "{}.{}".format(*sys.version_info)}, {}
    pending = [(name, getattr(module, "__file__", None)) for name, module in sys.modules.items()]
    while pending:
        name, file = pending.pop()
        if file is None or file.startswith(WORKER) or name in versions:
            continue
        if is_own_file(file):
            files[file] = Path(file).stat().st_mtime_ns
            versions[name] = digest(Path(file).read_bytes().hex())
            if file.endswith(".py"):
                tree = ast.parse(Path(file).read_bytes())
                versions[name] = ast.dump(tree)
                pending += imported_by(tree, name, is_package=Path(file).name == "__init__.py")
        elif not file.startswith(STDLIB) or "-packages" in file:
            top = name.partition(".")[0]
            version = getattr(sys.modules.get(top), "__dict__", {}).get("__version__")
            if isinstance(version, str):
                versions[top] = version
            else:
                versions[name] = digest(Path(file).read_bytes().hex())
    return {"code": digest(versions), "files": files}


def imported_by(tree: ast.AST, name: str, is_package: bool) -> Iterator[tuple[str, str | None]]:  # noqa: FBT001
    """Yield the name and file of each module that a module imports, including lazy imports."""
    package = name if is_package else name.rpartition(".")[0]
    for node in ast.walk(tree):
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            parent = package.rsplit(".", node.level - 1)[0] if node.level else ""
            parent = ".".join(part for part in (parent, node.module) if part)
            names = [parent, *(f"{parent}.{alias.name}" for alias in node.names)]
        for each in names:
            with suppress(ImportError, ValueError, AttributeError):  # not a module
                top = importlib.util.find_spec(each.partition(".")[0])
                is_own = top is not None and top.has_location and is_own_file(str(top.origin))
                spec = importlib.util.find_spec(each) if is_own else top  # imports parents
                if spec is not None and spec.has_location:
                    yield spec.name, spec.origin


def code_of_command(text: str) -> Values:
    """Return a hash of a command and the files it mentions, and those files."""
    argv = shlex.split(text)
    paths = [path for path in (shutil.which(argv[0]), *argv) if path and Path(path).is_file()]
    files = {path: Path(path).stat().st_mtime_ns for path in paths}
    parts = [text, *(digest(Path(path).read_bytes().hex()) for path in files)]
    return {"code": digest(parts), "files": files}


def digest(value: Any) -> str:
    """Return the SHA-256 of a value."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()

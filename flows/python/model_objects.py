"""Name an imported function or class as the command line does, such as `shop.py:shop`.

Runs import the model anew, in other processes. If that gave them something else than the object that the
caller holds, the results would silently be those of another model. So `model_text` refuses:

1. An object that no import gives: a lambda, a partial, a bound method or an instance.
2. A module whose import would start the experiment again, because the call has no guard.
3. A module that differs from its file, as after an edit without a reload, or after `shop.RATE = 2`.
   `imported/` finds such differences.
4. A module that imports another of the user's, if runs would find a different file of that name.

A model of `__main__` cannot be imported at all. `notebook/` writes a file for it.

The object itself is not sent to the workers, because runs that cannot be repeated from files could not
be resumed, verified or archived.
"""

from __future__ import annotations

import ast
import inspect
import os
import sys
import threading
import traceback
from collections.abc import Collection
from functools import partial
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any

from quorumlab.flows.config.overrides import choose_model
from quorumlab.flows.python.imported.bytecode import functions_in, instructions
from quorumlab.flows.python.imported.differences import difference, has_other_cache, variables_of
from quorumlab.flows.python.imported.sources import (
    Source,
    file_of,
    has_autoreload,
    is_own,
    sources_of,
)
from quorumlab.sim_core.compat.modules import name_before_moves
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.system.folders.project import project_folder

GUARD = 'if __name__ == "__main__":'
AS_PARAMETERS = 'give values as parameters={"NAME": VALUE}'


def model_overrides(model: object, text: str = "") -> list[str]:
    """Return the overrides for a model. `text` names the file of a model from cells or a script.

    A model that is passed as an object runs in this Python, even if another environment is active.

    Raises:
        ConfigurationError: see `model_text` and `choose_model`.
    """
    active = os.environ.get("VIRTUAL_ENV") or os.environ.get("CONDA_PREFIX") or sys.prefix
    is_other = callable(model) and Path(active) != Path(sys.prefix)
    return choose_model(text or model_text(model), Path(sys.executable) if is_other else None)


def model_text(model: object) -> str | None:
    """Return a model as `--model` takes it: `FILE.py:NAME`, or `MODULE:NAME` if it is installed.

    Raises:
        ConfigurationError: runs cannot import the object, or would get something else.
    """
    if model is None or isinstance(model, str):
        return model
    if isinstance(model, os.PathLike):
        return os.fsdecode(model)
    _expect_function_or_class(model)
    module, name = _home_of(model)
    if not file_of(module).endswith(".py"):  # compiled, so there is no source to compare
        return f"{module.__name__}:{name}"
    sources = sources_of(module)
    _expect_guarded_call(sources, name)
    expect_unchanged(sources, name)
    if not is_own(module):
        return f"{name_before_moves(module.__name__)}:{name}"
    _expect_same_imports(sources, name)
    return f"{sources[-1].path}:{name}"


def _expect_function_or_class(model: object) -> None:
    if isinstance(model, partial):
        inner = getattr(model.func, "__name__", "a function")
        what = f"a partial of {inner}"
        advice = f"Pass {inner} itself, and {AS_PARAMETERS}"
    elif inspect.ismethod(model):
        what = f"the bound method {model.__qualname__}"
        advice = f"Pass its class, or a function in a .py file that calls it, and {AS_PARAMETERS}"
    elif isinstance(model, ModuleType):
        what = f"the module {model.__name__}"
        advice = f"Pass one of its own: {model.__name__}.NAME"
    elif not callable(model) or not hasattr(model, "__qualname__"):
        what = f"an instance of {type(model).__name__}"
        advice = f"Pass the model's class, and {AS_PARAMETERS}"
    else:
        return
    raise ConfigurationError(
        f"model: expected a function or class that runs can import, not {what}. {advice}"
    )


def _home_of(model: Any) -> tuple[ModuleType, str]:
    """Return the module that has an object, and its name there."""
    for layer in (model, *functions_in(model)):  # a decorator may not have copied the name
        module = sys.modules.get(getattr(layer, "__module__", ""))
        name = layer.__qualname__
        if module is None or not _is_importable(module) or "<" in name:
            continue
        present: object = module
        for part in name.split("."):
            present = getattr(present, part, None)
        is_updated = has_autoreload() and _code_of(present) == _code_of(model)
        if present is model or is_updated:
            return module, name
        for alias, value in vars(module).items():  # as after `fast = njit(slow)`
            if value is model:
                return module, alias
    raise ConfigurationError(f"model={model.__name__}: {_why_homeless(model)}")


def _code_of(model: object) -> list[object]:
    """Return what a function or class does. %autoreload gives old objects the code of new ones."""
    parts = [v for _, v in sorted(vars(model).items())] if isinstance(model, type) else [model]
    functions = (function for part in parts for function in functions_in(part))
    return [(instructions(each.__code__), repr(each.__defaults__)) for each in functions]


def _is_importable(module: ModuleType) -> bool:
    return module.__name__ != "__main__" and bool(file_of(module))


def _why_homeless(model: Any) -> str:
    name = model.__qualname__
    module = sys.modules.get(getattr(model, "__module__", ""))
    if "<" in name:
        what = "a lambda" if name.endswith("<lambda>") else f"defined inside {name.split('.<')[0]}"
        code = getattr(model, "__code__", None)
        place = f"{code.co_filename}, line {code.co_firstlineno}" if code else model.__module__
        return (
            f"it is {what} ({place}), so runs cannot import it. "
            f"Define it with def or class at the top level of a .py file, and {AS_PARAMETERS}"
        )
    statement = f"import {name.split('.')[0]}"
    if module is not None and _is_importable(module):
        return (
            f"this is not the object that {file_of(module)} now has as {name}. If the module was reloaded, "
            f"import the model again: `from {module.__name__} {statement}`. "
            "If you wrapped it, do that at the top level of the file"
        )
    return f'it is from no imported file. Name its file instead: model="FILE.py:{name}"'


def _expect_guarded_call(sources: list[Source], name: str) -> None:
    """Refuse a call that importing the model would repeat."""
    main = sys._current_frames()[threading.main_thread().ident or 0]  # noqa: SLF001 - documented
    stack = list(traceback.walk_stack(main))
    for source in sources:
        own = [(f.f_code.co_name, line) for f, line in stack if f.f_globals is vars(source.module)]
        lines = dict(own)
        if "<module>" in lines and source.guarded_lines.isdisjoint(line for _, line in own):
            raise ConfigurationError(
                f"model={name}: runs import {source.path}, whose line {lines['<module>']} would start "
                f"the experiment again. Put that call under `{GUARD}`"
            )


def expect_unchanged(
    sources: list[Source], name: str, *, is_from_cells: bool = False, carried: Collection[str] = ()
) -> None:
    """Check that importing a model's modules gives what this process has, apart from `carried` names.

    Raises:
        ConfigurationError: it does not.
    """
    variables = variables_of(sources) | set(carried)
    for position, source in enumerate(sources):
        found = difference(source, variables)
        if found is not None:
            if is_from_cells:
                raise ConfigurationError(
                    f"model={name}: runs import {source.path}, and would not get what you have: {found}. "
                    "If you have edited the file, restart Python or the kernel. If you have changed it in memory, "
                    "write that change into the file or make it a parameter"
                )
            raise ConfigurationError(
                f"model={name}: runs import {source.path}, and would not get what you have: {found}. "
                f"To run the file as it is, {_how_to_reload(sources[position:], name)}. "
                "To keep a change that you made in memory, write it into the file or make it a parameter. "
                f'To skip this check, pass model="{sources[-1].path}:{name}"'
            )


def _how_to_reload(sources: list[Source], name: str) -> str:
    modules = [source.module.__name__ for source in sources]
    hiding = [str(s.cache()) for s in sources if s.is_cache_trusted() and has_other_cache(s)]
    statements = [
        "import importlib, os" if hiding else "import importlib",
        *(f"os.remove({file!r})" for file in hiding),
        *(f"importlib.reload(importlib.import_module({module!r}))" for module in modules),
        f"from {modules[-1]} import {name.split('.', maxsplit=1)[0]}",
    ]
    return f"reload it: `{'; '.join(statements)}`"


def _expect_same_imports(sources: list[Source], name: str) -> None:
    """Refuse a module whose name leads runs to another file, as they lack this `sys.path`."""
    nodes = (node for source in sources for node in ast.walk(source.tree))
    if any(isinstance(node, ast.Attribute) and ast.unparse(node) == "sys.path" for node in nodes):
        return  # the model sets its own path
    *others, home = sources
    package = home.module.__package__
    root = home.path.parents[package.count(".") + 1 if package else 0]
    given = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    folders = [str(root), *given, str(home.path.parent), str(project_folder())]
    for source in (each for each in others if "." not in each.module.__name__):
        found = PathFinder.find_spec(source.module.__name__, folders)
        if found is not None and found.origin and not source.path.samefile(found.origin):
            raise ConfigurationError(
                f"model={name}: you have imported {source.path}, but runs would import "
                f"{found.origin}. Move the one that you mean into {root}, and restart Python"
            )

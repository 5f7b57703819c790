"""Refuse a model whose runs may start from other values than the caller means.

The analyses behind these refusals read source code, and can be wrong. So each refusal also says how to go
on if nothing is amiss, and none needs a restart of the kernel.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from pathlib import Path

from quorumlab.flows.python.copying.lost_changes import LostChange
from quorumlab.flows.python.imported.model_objects import model_text
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_process.protocol import LEFT_STATE, RESET_STATE
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.text.messages import listed

GUARD = '`if __name__ == "__main__":`'


def refusal_of_left_state(names: Sequence[str]) -> ConfigurationError:
    """Return the error for variables that an earlier call of the model has changed."""
    return ConfigurationError(
        LEFT_STATE.format(listed(names)), subjects=tuple(names), advice=RESET_STATE
    )


def refusal_of_guarded_code(program: str, file: str, names: Sequence[str]) -> ConfigurationError:
    """Return the error for a script that cannot be copied, and whose guard may change variables."""
    return ConfigurationError(
        f"the runs import {file}, so they would miss what is done to {listed(names)} under {GUARD}",
        subjects=tuple(names),
        advice=f'If the model needs that, move it above that line. Otherwise pass model="{program}"',
    )


def refusal_of_library_settings(statements: Sequence[ast.AST], model: object) -> ConfigurationError:
    """Return the error for an imported model whose libraries the caller has configured."""
    lines = " and ".join(f"`{LostChange(statement, '').line}`" for statement in statements)
    path, _, name = str(model_text(model)).rpartition(":")
    file = relative_name(Path(path), project_folder())
    return ConfigurationError(
        f"{lines} would not reach the runs, which import {file} again",
        advice=f'If the model needs that, add it to {file}. In either case, pass model="{file}:{name}"',
    )


def refusal_of_lost_changes(
    changes: Sequence[LostChange], *, is_script: bool
) -> ConfigurationError:
    """Return the error for statements that have changed a module in this process only."""
    lines = " and ".join(dict.fromkeys(f"`{change.line}`" for change in changes))
    modules = list(dict.fromkeys(change.module for change in changes if change.module))
    problem = f"{lines} would not reach the runs"
    if modules:
        problem += f", which import {listed(modules)} again"
    advice = "If the model needs that, do it inside the model"
    if is_script:
        advice += ". Then remove it here, or move it after the experiment"
    elif not modules:
        advice = "Make that call again with literal values, at the top level of a cell"
    else:
        reloads = "".join(f"; importlib.reload({module})" for module in modules)
        advice += (
            f". In either case, undo it here with `import importlib, {', '.join(modules)}{reloads}`, "
            "and run your imports again"
        )
    return ConfigurationError(problem, subjects=tuple(modules), advice=advice)

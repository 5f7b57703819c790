"""Choose how the object that is passed as `model` gets to the runs.

- An imported model is imported by the runs too (`../model_objects.py`).
- A model of `__main__`, from cells or a script, is carried in a file (`model_file.py`).
- For the sake of earlier releases, some scripts are imported (`imported_script.py`).

Objects among the parameters, such as `[greedy, cautious]`, are carried in a file in either of the first
two cases. The settings then hold their labels, and the file has a *lookup* from a label to its object.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from quorumlab.flows.config.overrides import as_name
from quorumlab.flows.python.model_objects import model_overrides
from quorumlab.flows.python.notebook.cells import Cells
from quorumlab.flows.python.notebook.imported_script import ImportedScript
from quorumlab.flows.python.notebook.lost_changes import lost_changes
from quorumlab.flows.python.notebook.model_file import Choices, ModelFile, model_file
from quorumlab.sim_core.errors import ConfigurationError, FileWriteError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.user_models.settings import name_of

NEW_GENERATORS = (
    "The model reads a random generator that was made outside it: {}. Each run gets a new one, made from "
    "its own seed. To repeat a run by hand, make the generator inside the model from a parameter `seed`."
)
MAY_BE_CHANGED = (
    "The runs import {file}, because its model cannot be copied. They miss what is done to {names} under "
    '`if __name__ == "__main__":`. If that changes a value, move it above that line.'
)
NOT_REUSED = (
    "The runs of {experiment} are not reused. They imported {file}, and may have had other values than "
    "this script has. To see whether they differ: quorumlab compare NEW --against {experiment}"
)


class Place(NamedTuple):
    """Where the results of a call will be."""

    workspace: Path
    experiment: str
    """Empty if its name is generated."""

    def stored_configs(self) -> dict[str, dict[str, Any]]:
        """Return the configuration of each experiment there by its name, the latest first."""
        if not Workspace(self.workspace).has_ledger:
            return {}
        with opened(self.workspace) as (_, ledger):
            return {each.name: each.config for each in ledger.experiments()}


@dataclass
class Way:
    """How the runs get a model."""

    overrides: list[str]
    lookups: dict[str, str] = field(default_factory=dict)
    """See `ModelFile.lookups`."""
    warnings: list[str] = field(default_factory=list)


def way_to_the_runs(
    model: Any, choices: Choices, passed: Sequence[object], place: Place, files: ExitStack
) -> Way:
    """Return the way of a model and of the objects among its parameters. `files` keeps what is written.

    Raises:
        UserError: the runs would not get what this process has.
    """
    cells = Cells.of(model)
    is_named = callable(model) and hasattr(model, "__qualname__") and not hasattr(model, "__self__")
    if not is_named or not (cells.has_defined(model) or cells.functions_in(model)):
        return _imported(model, choices, passed, files)
    # No release has imported a script that had objects among its parameters.
    script = None if choices else ImportedScript.of(cells, model)
    if script is not None:
        return _of_script(script, model, passed, place, files)
    return _carried(model, model_file(_title_of(model), model, choices, passed), files)


def _imported(model: Any, choices: Choices, passed: Sequence[object], files: ExitStack) -> Way:
    way = Way(model_overrides(model))
    module = sys.modules.get(getattr(model, "__module__", ""))
    lost = lost_changes(Cells.of(), [module] if module else [], [model, *passed])
    if choices:
        file = model_file(_title_of(model), None, choices, passed)
        files.enter_context(file.in_place())
        way.lookups, way.warnings = file.lookups, _warnings_of(file)
    way.warnings += [text for text in map(str, lost) if text not in way.warnings]
    return way


def _carried(model: Any, file: ModelFile, files: ExitStack) -> Way:
    files.enter_context(file.in_place())
    overrides = model_overrides(model, f"{file.path}:{file.model}")
    return Way(overrides, file.lookups, _warnings_of(file))


def _of_script(
    script: ImportedScript, model: Any, passed: Sequence[object], place: Place, files: ExitStack
) -> Way:
    """Carry the model of a script that earlier releases have imported, unless that would lose something."""
    models = {n: name_of(each.get("program") or "") for n, each in place.stored_configs().items()}
    earlier = [name for name, each in models.items() if each == name_of(script.program)]
    as_before = Way(model_overrides(model, script.program))
    if (earlier and script.is_same_as_in_memory) or script.does_more_than_values:
        return as_before
    try:
        file = model_file(_title_of(model), model, {}, passed)
        is_lacking = any(each.statement in script.executed_by_import for each in file.lost)
        way = None if is_lacking and not script.changes else _carried(model, file, files)
    except (ConfigurationError, FileWriteError):
        if script.changes:  # an import would give wrong numbers
            raise
        way = None
    if way is None:
        if script.doubts:
            names = listed(script.doubts)
            as_before.warnings.append(
                MAY_BE_CHANGED.format(file=script.script.path.name, names=names)
            )
        return as_before
    if place.experiment in earlier:
        way.overrides.append("experiment.keep_old=true")  # or the name would be refused as taken
    elif earlier and not any(each.startswith(file.path.name) for each in models.values()):
        way.warnings.append(NOT_REUSED.format(experiment=earlier[0], file=script.script.path.name))
    return way


def _warnings_of(file: ModelFile) -> list[str]:
    of_generators = [NEW_GENERATORS.format(listed(file.generators))] if file.generators else []
    return of_generators + [str(each) for each in file.lost]


def _title_of(model: Any) -> str:
    name = getattr(model, "__name__", None) or str(model or "values").rpartition(":")[2]
    return as_name(name).replace("-", "_")

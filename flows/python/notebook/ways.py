"""Choose how the object that is passed as `model` gets to the runs.

- An imported model is imported by the runs too (`../model_objects.py`).
- So is the model of a script, unless its guard changes what the model reads (`imported_script.py`).
- Any other model of `__main__`, from cells or a script, is carried in a file (`model_file.py`).

The numbers never depend on the workspace. Stored experiments only decide between forms that give the same
numbers, so that an experiment of an earlier release can go on (`earlier_runs.py`).

Objects among the parameters, such as `[greedy, cautious]`, are carried in a file in any case.
The settings then hold their labels, and the file has a *lookup* from a label to its object.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from quorumlab.flows.config.overrides import as_name
from quorumlab.flows.python.model_objects import model_overrides
from quorumlab.flows.python.notebook.cells import Cells
from quorumlab.flows.python.notebook.earlier_runs import ABOUT_TOP_LEVEL, Form, Place
from quorumlab.flows.python.notebook.imported_script import ImportedScript
from quorumlab.flows.python.notebook.left_state import left_state
from quorumlab.flows.python.notebook.lost_changes import lost_changes
from quorumlab.flows.python.notebook.model_file import (
    Choices,
    ModelFile,
    expect_no_secret,
    model_file,
    path_of_file,
)
from quorumlab.sim_core.errors import ConfigurationError, FileWriteError
from quorumlab.sim_core.text.messages import listed

NEW_GENERATORS = (
    "The model reads a random generator that was made outside it: {}. Each run gets a new one, made from "
    "its own seed. To repeat a run by hand, make the generator inside the model from a parameter `seed`."
)
MAY_BE_CHANGED = (
    "The runs import {file}, so they miss what is done to {names} under "
    '`if __name__ == "__main__":`. If the model needs that, move it above that line.'
)
READS_SURROUNDINGS = (
    "The runs import {}, which reads the environment, the date or a server. Finished runs are reused "
    'even if those give other values. In that case, pass "fresh=true".'
)
LEFT_STATE = (
    "The model was called before this experiment, and changes {}. Every run starts with what that call "
    "has left there. Reset such a variable at the start of the model, or create it inside the model."
)
NOT_REUSED = (
    "The runs of {experiment} are not reused. They {reason}. "
    "To see whether they differ: quorumlab compare NEW --against {experiment}"
)
HAD_IMPORTED = "imported {}, and may have had other values than this script has"
HAD_COPIES = "had copies of the model's variables, which may have changed their results"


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
        return _imported(model, choices, passed, place, files)
    # No release has imported a script that had objects among its parameters.
    script = None if choices else ImportedScript.of(cells, model)
    if script is not None:
        return _ScriptWays(script, model, passed, place, files).chosen()
    file = model_file(_title_of(model), model, choices, passed)
    return _beside_copies(_in_file(model, file, files), file, place)


def _imported(
    model: Any, choices: Choices, passed: Sequence[object], place: Place, files: ExitStack
) -> Way:
    way = Way(model_overrides(model))
    module = sys.modules.get(getattr(model, "__module__", ""))
    lost = lost_changes(Cells.of(), [module] if module else [], [model, *passed])
    if choices:
        file = model_file(_title_of(model), None, choices, passed, module)
        files.enter_context(file.in_place())
        way.lookups = file.lookups
        way.warnings = _warnings_of(file)
        _beside_copies(way, file, place)
    way.warnings += [text for text in map(str, lost) if text not in way.warnings]
    return way


def _in_file(model: Any, file: ModelFile, files: ExitStack) -> Way:
    files.enter_context(file.in_place())
    overrides = model_overrides(model, f"{file.path}:{file.model}")
    return Way(overrides, file.lookups, _warnings_of(file))


def _beside_copies(way: Way, file: ModelFile, place: Place) -> Way:
    """Take care of stored experiments that had copies where a file has references."""
    if Form.of(file.text) is Form.REFERENCES:
        stored = place.stored_forms(file.path)
        _make_way(way, Form.REFERENCES, stored, place, {Form.COPIES: HAD_COPIES})
    return way


def _make_way(
    way: Way, form: Form, stored: dict[str, Form], place: Place, suspect: dict[Form, str]
) -> None:
    """Set aside the named experiment if it has another form, or else point out `suspect` ones, once."""
    if stored.get(place.experiment, form) is not form:
        way.overrides.append("experiment.keep_old=true")  # or the name would be refused as taken
    elif stored and form not in stored.values():
        name, latest = next(iter(stored.items()))
        if latest in suspect:
            way.warnings.append(NOT_REUSED.format(experiment=name, reason=suspect[latest]))


@dataclass
class _ScriptWays:
    """The ways of a model that the import of its script defines."""

    script: ImportedScript
    model: Any
    passed: Sequence[object]
    place: Place
    files: ExitStack

    def chosen(self) -> Way:
        """Return the way that gives the runs what the script has.

        Raises:
            UserError: the guard changes what the model reads, and the model cannot be carried.
        """
        script = self.script
        if script.changes:
            return self._carried(self._file)
        if script.doubts or not script.is_repeatable:
            if script.can_be_executed_again and (way := self._without_left_state()):
                return way
            return self._carried_if_whole() or self._itself()
        named = self._stored.get(self.place.experiment)
        # Only the script's own file reuses the runs of an earlier import of it.
        is_continued = named in (None, Form.SCRIPT) and Form.SCRIPT in self._stored.values()
        if script.needs_own_name or (is_continued and script.ends_with_guard):
            return self._itself()
        if (script.writes_files or named is Form.COPIES) and self._is_copy_exact():
            return self._carried_if_whole() or self._top_level()
        return self._top_level()

    def _carried(self, file: ModelFile) -> Way:
        way = _in_file(self.model, file, self.files)
        suspect = {Form.SCRIPT: HAD_IMPORTED.format(self.script.script.path.name)}
        if Form.of(file.text) is Form.REFERENCES:
            suspect[Form.COPIES] = HAD_COPIES
        _make_way(way, Form.of(file.text), self._stored, self.place, suspect)
        return way

    def _carried_if_whole(self) -> Way | None:
        """Carry the model, unless it cannot be stored or would lack what the top level has done."""
        try:
            if any(each.statement in self.script.executed_by_import for each in self._file.lost):
                return None
            return self._carried(self._file)
        except (ConfigurationError, FileWriteError):  # the import needs no copy and no file
            return None

    def _without_left_state(self) -> Way | None:
        """Import the model if a copy would hold what an earlier call has left, and gain nothing else."""
        script = self.script
        try:
            left = self._file.left_state
        except ConfigurationError:
            return None
        if not left or not {*script.doubts} <= {label.partition(".")[0] for label in left}:
            return None
        way = self._itself() if script.needs_own_name else self._top_level()
        if script.reads_surroundings:
            way.warnings.append(READS_SURROUNDINGS.format(script.script.path.name))
        return way

    def _is_copy_exact(self) -> bool:
        """Return whether plain copies of the present values give what an import gives."""
        try:
            file = self._file
        except ConfigurationError:
            return False
        has_no_more = not file.left_state and not self.script.needs_import
        return has_no_more and Form.of(file.text) is Form.COPIES

    def _top_level(self) -> Way:
        statements = [ast.unparse(node) for node in self.script.top_level]
        text = "\n".join([ABOUT_TOP_LEVEL, *statements, ""])
        try:
            expect_no_secret(statements)
            way = _in_file(self.model, ModelFile(self._path, text, self.script.name), self.files)
        except (ConfigurationError, FileWriteError):  # the script itself needs no file
            return self._itself()
        return self._imported(way, Form.TOP_LEVEL)

    def _itself(self) -> Way:
        return self._imported(Way(model_overrides(self.model, self.script.program)), Form.SCRIPT)

    def _imported(self, way: Way, form: Form) -> Way:
        if self.script.doubts:
            file = self.script.script.path.name
            way.warnings.append(MAY_BE_CHANGED.format(file=file, names=listed(self.script.doubts)))
        # A call of the model above the guard is repeated by each import.
        state = left_state(self.script.cells, self.model, [self.script.top_level]).state
        if state:
            way.warnings.append(LEFT_STATE.format(listed(sorted({each.label for each in state}))))
        forms = self._stored.values()
        is_suspect = Form.COPIES in forms and form not in forms and not self._is_copy_exact()
        suspect = {Form.COPIES: HAD_COPIES} if is_suspect else {}
        _make_way(way, form, self._stored, self.place, suspect)
        return way

    @cached_property
    def _file(self) -> ModelFile:
        return model_file(_title_of(self.model), self.model, {}, self.passed)

    @property
    def _path(self) -> Path:
        return path_of_file(_title_of(self.model), self.script.cells, self.model)

    @cached_property
    def _stored(self) -> dict[str, Form]:
        return self.place.stored_forms(self._path, self.script.program)


def _warnings_of(file: ModelFile) -> list[str]:
    found = [NEW_GENERATORS.format(listed(file.generators))] if file.generators else []
    if file.left_state:
        found.append(LEFT_STATE.format(listed(file.left_state)))
    return found + [str(each) for each in file.lost]


def _title_of(model: Any) -> str:
    name = getattr(model, "__name__", None) or str(model or "values").rpartition(":")[2]
    return as_name(name).replace("-", "_")

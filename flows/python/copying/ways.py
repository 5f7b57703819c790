"""Choose how the runs get the object that is passed as `model`: by an import, or as a copy.

- If the caller imported the model, the runs import it too (`../imported/`).
- The runs also import a model that is defined in a script, unless the code under the script's
  guard, `if __name__ == "__main__":`, changes something that the model reads
  (`imported_script.py`).
- Any other model from a notebook or script is copied to a model file (`model_file.py`).

The results never depend on the contents of the workspace. If several ways of getting the model give
the same results, however, the stored experiments influence which way is chosen. This lets a
stored experiment be continued (`earlier_runs.py`).

Objects among the parameter values, such as `[greedy, cautious]`, are always written to a file. The
settings then store their labels, and the file has a *lookup* function that returns the object for a
label.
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

from quorumlab.flows.config.parse.names import as_name
from quorumlab.flows.python.copying.cells import Cells
from quorumlab.flows.python.copying.earlier_runs import ABOUT_TOP_LEVEL, Form, Place
from quorumlab.flows.python.copying.imported_script import ImportedScript
from quorumlab.flows.python.copying.left_state import History
from quorumlab.flows.python.copying.lost_changes import LostChange, lost_changes
from quorumlab.flows.python.copying.model_file import (
    Choices,
    ModelFile,
    expect_no_secret,
    model_file,
    path_of_file,
)
from quorumlab.flows.python.copying.refusals import (
    refusal_of_guarded_code,
    refusal_of_left_state,
    refusal_of_library_settings,
    refusal_of_lost_changes,
)
from quorumlab.flows.python.copying.set_up import settings_missed_by
from quorumlab.flows.python.imported.model_objects import model_overrides
from quorumlab.sim_core.errors import ConfigurationError, FileWriteError
from quorumlab.sim_core.text.messages import listed

NEW_GENERATORS = (
    "The model reads a random generator that was made outside it: {}. Each run gets a new one, made from "
    "its own seed. To repeat a run by hand, make the generator inside the model from a parameter `seed`."
)


@dataclass
class Way:
    """How the runs get a model: the overrides, the lookup functions, and any warnings."""

    overrides: list[str]
    lookups: dict[str, str] = field(default_factory=dict)
    """See `ModelFile.lookups`."""
    warnings: list[str] = field(default_factory=list)


def way_to_the_runs(
    model: Any, choices: Choices, passed: Sequence[object], place: Place, files: ExitStack
) -> Way:
    """Make a model and the objects among its parameter values available to the runs.

    Args:
        model: The argument `model` of `run`.
        choices: For each parameter that takes objects, its values by label.
        passed: All values that the caller passed as parameters.
        place: The workspace and the name of the experiment.
        files: Holds the lock on a generated file until the model's version has been stored.

    Raises:
        UserError: The runs would get a different model or different values than this process has.
    """
    cells = Cells.of(model)
    is_named = callable(model) and hasattr(model, "__qualname__") and not hasattr(model, "__self__")
    if not is_named or not (cells.has_defined(model) or cells.functions_in(model)):
        return _import_model(model, choices, passed, files)
    # With objects among the parameters, a script is always copied. Stored run keys depend on that.
    script = None if choices else ImportedScript.of(cells, model)
    if script is not None:
        return _ScriptWays(script, model, passed, place, files).chosen()
    file = model_file(_title_of(model), model, choices, passed)
    return _use_model_file(model, file, files)


def _import_model(model: Any, choices: Choices, passed: Sequence[object], files: ExitStack) -> Way:
    way = Way(model_overrides(model))
    module = sys.modules.get(getattr(model, "__module__", ""))
    lost = lost_changes(Cells.of(), [module] if module else [], [model, *passed])
    _expect_no_lost_change(lost, model=None)
    if module and (settings := settings_missed_by(module, Cells.of())):
        raise refusal_of_library_settings(settings, model)
    if choices:
        file = model_file(_title_of(model), None, choices, passed, module)
        _expect_no_lost_change(file.lost, model=None)
        files.enter_context(file.in_place())
        way.lookups = file.lookups
        way.warnings = _warnings_of(file)
    return way


def _use_model_file(model: Any, file: ModelFile, files: ExitStack) -> Way:
    if file.left_state:
        raise refusal_of_left_state(file.left_state)
    _expect_no_lost_change(file.lost, model)
    files.enter_context(file.in_place())
    overrides = model_overrides(model, f"{file.path}:{file.model}")
    return Way(overrides, file.lookups, _warnings_of(file))


def _expect_no_lost_change(changes: Sequence[LostChange], model: Any) -> None:
    if changes:
        raise refusal_of_lost_changes(changes, is_script=Cells.of(model).script is not None)


@dataclass
class _ScriptWays:
    """Chooses between importing and copying a model that is defined at a script's top level."""

    script: ImportedScript
    model: Any
    passed: Sequence[object]
    place: Place
    files: ExitStack

    def chosen(self) -> Way:
        """Return the `Way` that gives the runs the same model and values as the script has.

        Raises:
            UserError: The code under the `__main__` guard changes something that the model reads,
                and the model cannot be copied. Or see `refusals`.
        """
        script = self.script
        if script.changes:
            return self._copy_model(self._file)
        if script.doubts or not script.is_repeatable:
            if script.can_be_executed_again and not script.doubts and self._has_left_state():
                return self._import_script() if script.needs_own_name else self._import_top_level()
            return self._copy_if_complete() or self._import_script()
        stored_form = self._stored.get(self.place.experiment)
        # If earlier runs imported the script itself, they can be reused only if the new runs import
        # it too.
        is_continued = stored_form in (None, Form.SCRIPT) and Form.SCRIPT in self._stored.values()
        if script.needs_own_name or (is_continued and script.ends_with_guard):
            return self._import_script()
        if (script.writes_files or stored_form is Form.COPIES) and self._is_copy_exact():
            return self._copy_if_complete() or self._import_top_level()
        return self._import_top_level()

    def _copy_model(self, file: ModelFile) -> Way:
        return _use_model_file(self.model, file, self.files)

    def _copy_if_complete(self) -> Way | None:
        """Copy the model, or return None if that fails or would lose a top-level side effect."""
        try:
            file = self._file
        except ConfigurationError:  # an import needs no copy
            return None
        if any(change.statement in self.script.executed_by_import for change in file.lost):
            return None
        try:
            return self._copy_model(file)
        except ConfigurationError, FileWriteError:  # an import needs no file
            if file.left_state or file.lost:  # an import may not give the script's values either
                raise
            return None

    def _has_left_state(self) -> bool:
        """Return whether a copy would include state from an earlier call of the model."""
        try:
            return bool(self._file.left_state)
        except ConfigurationError:
            return False

    def _is_copy_exact(self) -> bool:
        """Return whether plain copies of the current values are equivalent to an import."""
        try:
            file = self._file
        except ConfigurationError:
            return False
        is_equivalent = not file.left_state and not self.script.needs_import
        return is_equivalent and Form.of(file.text) is Form.COPIES

    def _import_top_level(self) -> Way:
        statements = [ast.unparse(node) for node in self.script.top_level]
        text = "\n".join([ABOUT_TOP_LEVEL, *statements, ""])
        try:
            expect_no_secret(statements)
            way = _use_model_file(
                self.model, ModelFile(self._path, text, self.script.name), self.files
            )
        except ConfigurationError, FileWriteError:  # importing the script needs no file
            return self._import_script()
        return self._checked_import(way)

    def _import_script(self) -> Way:
        return self._checked_import(Way(model_overrides(self.model, self.script.program)))

    def _checked_import(self, way: Way) -> Way:
        script = self.script
        if script.doubts:
            file = script.script.path.name
            raise refusal_of_guarded_code(script.program, file, script.doubts)
        # A call of the model above the guard is repeated by each import.
        if state := History(script.cells, self.model, [script.top_level]).left_state:
            raise refusal_of_left_state(sorted({change.label for change in state}))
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
    return [NEW_GENERATORS.format(listed(file.generators))] if file.generators else []


def _title_of(model: Any) -> str:
    name = getattr(model, "__name__", None) or str(model or "values").rpartition(":")[2]
    return as_name(name).replace("-", "_")

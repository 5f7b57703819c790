"""Keep a model from cells, and values that no configuration can hold, in a file of the project."""

from __future__ import annotations
import __future__

import copy
import gc
import hashlib
import os
import random
import re
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from itertools import pairwise
from pathlib import Path
from types import ModuleType

from quorumlab.flows.archive.privacy import is_secret
from quorumlab.flows.config.imported.sources import is_own, sources_of
from quorumlab.flows.config.model_objects import expect_unchanged
from quorumlab.flows.notebook.cells import Cells
from quorumlab.flows.notebook.definitions import Definitions, refusing
from quorumlab.flows.notebook.draft import Draft
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.folders.project import project_folder
from quorumlab.sim_core.folders.workspace import write_whole
from quorumlab.sim_core.versions.fingerprints import OF_CELLS
from quorumlab.sim_core.versions.freeze import FROM_CELLS

Choices = Mapping[str, Mapping[str, object]]
"""For each parameter, its values by their labels."""


@dataclass(frozen=True)
class ModelFile:
    """A file that is ready to be written."""

    path: Path
    text: str
    model: str
    """The name of the model in it, if it has one."""
    lookups: dict[str, str]
    """For each parameter, the function that returns a value by its label, as `MODULE:NAME`."""
    generators: list[str]
    modules: list[str]
    """Those that it imports."""

    def write(self) -> None:
        """Write it in place of an earlier one.

        Raises:
            UserError: the user has made or changed a file of its name, or it cannot be written.
        """
        if os.path.lexists(self.path):
            head, _, rest = self.path.read_text("utf-8", errors="replace").partition("\n")
            if head != _heading(rest):
                raise ConfigurationError(
                    f"{self.path} has changes of yours, and would be overwritten. Rename or delete it"
                )
            if rest == self.text:
                return
        write_whole(self.path, f"{_heading(self.text)}\n{self.text}")


def present_cells() -> Cells:
    """Return the cells of the notebook, prompt or script that is running."""
    return Cells(vars(sys.modules["__main__"]))


def model_file(title: str, model: object, choices: Choices) -> ModelFile:
    """Return the file for a model from cells, or for None, and for the values of parameters.

    Raises:
        ConfigurationError: something that they need cannot be carried.
    """
    state, shared = random.getstate(), dict[int, object]()
    try:
        found = _written(title, model, choices, shared)
        return _written(title, model, choices, shared) if shared else found
    finally:
        random.setstate(state)  # the draft has seeded generators from it
        gc.collect()  # until then, its classes are among those of their bases


def _written(title: str, model: object, choices: Choices, shared: dict[int, object]) -> ModelFile:
    cells, path = present_cells(), project_folder() / f"{title}{OF_CELLS}.py"
    is_lazy = cells.variables.get("annotations") is __future__.annotations
    draft = Draft(cells.variables, has_lazy_annotations=is_lazy)
    writer, lookups = Definitions(cells, draft, shared), {}
    with refusing(f"model={title}"):
        name = "" if model is None else writer.expression(model)
    for parameter, values in choices.items():
        with refusing(f"the parameter {parameter}"):
            lookup = draft.new_name(f"{parameter}_called")
            table = writer.expression({k: _as_it_is(values[k], writer) for k in sorted(values)})
            writer.add(f"def {lookup}(_label):\n    return {table}[_label]")
        lookups[parameter] = f"{path.stem}:{lookup}"
    writer.finish()
    for statement in draft.statements:
        if is_secret("", statement.encode()):
            raise ConfigurationError(
                f"`{re.split('[=(:]', statement)[0].strip()}` seems to hold a key or a password, and would "
                "be stored with the model. Let the model read it from os.environ. If it is none, rename it"
            )
    imports = [*_search_path(draft, title), *draft.imports]
    text = draft.first_line + _joined(["\n".join(imports) + "\n", *draft.statements])
    return ModelFile(
        path, text, name, lookups, sorted(set(writer.generators)), [*draft.imports.values()]
    )


def _as_it_is(value: object, writer: Definitions) -> object:
    """Return a copy of data from a module of the user's. An import would lack what cells have changed."""
    is_data = not (callable(value) or isinstance(value, Enum | ModuleType) or type(value) is object)
    home = writer.home_of(value) if is_data else None
    return copy.copy(value) if home and is_own(sys.modules[home[0]]) else value


def _search_path(draft: Draft, title: str) -> list[str]:
    """Return the lines that let runs find the user's own modules where the notebook has found them."""
    folders = set()
    for module in filter(is_own, (sys.modules[name] for name in set(draft.imports.values()))):
        expect_unchanged(sources := sources_of(module), title, is_from_cells=True)
        for source in sources:
            package = source.module.__package__
            folders.add(source.path.parents[package.count(".") + 1 if package else 0])
    others = sorted({os.path.relpath(folder, project_folder()) for folder in folders} - {"."})
    return ["import sys", f"sys.path[1:1] = {others!r}"] if others else []


def _joined(statements: list[str]) -> str:
    """Return statements as a text, with empty lines around those of several lines."""
    parts = (
        ("\n\n\n" if "\n" in before + text else "\n") + text.strip()
        for before, text in pairwise(["", *statements])
    )
    return "".join(parts).lstrip() + "\n"


def _heading(text: str) -> str:
    return f"{FROM_CELLS} Edit the cells instead. Checksum: {hashlib.sha256(text.encode()).hexdigest()[:12]}"

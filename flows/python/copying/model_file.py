"""Write a Python file that lets the runs import a model from a notebook or script.

The file also holds any parameter values that a configuration cannot store.

Runs execute in other processes. These processes cannot import a notebook, and if they imported a
script, they would miss whatever it does under `if __name__ == "__main__":`. So the runs get a file
that contains the definitions that the model uses, and the current values of the variables that the
model reads. The script

    demand = np.ones(3)
    def simulate(staff): return {"income": staff * demand.mean()}
    if __name__ == "__main__":
        demand = np.full(3, 20.0)
        quorumlab.run(model=simulate, ...)

produces `simulate_from_cells.py`, with `simulate` and `demand = array([20.0, 20.0, 20.0])`. From
then on, this file is a model like any other: different values make a different version of the
model.

The first line of the file contains a checksum of the remaining lines. A file without a checksum, or
a file that the user has edited, is never overwritten.

The file is source code, not a pickle. A pickle differs between processes, so no run would be reused
after a restart. A pickle would also hide paths, seeds and secrets from the checks that read code.
Each written definition is executed and compared with the original, and the model is rejected if
they differ (`definitions.py`). `ways.py` decides whether a model needs such a file.
"""

from __future__ import annotations
import __future__

import gc
import hashlib
import os
import random
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from importlib.machinery import PathFinder
from itertools import pairwise
from pathlib import Path
from types import ModuleType

from quorumlab.flows.archive.contents.privacy import is_secret
from quorumlab.flows.python.copying.cells import Cells
from quorumlab.flows.python.copying.definitions import Definitions, refusing
from quorumlab.flows.python.copying.draft import Draft
from quorumlab.flows.python.copying.left_state import History
from quorumlab.flows.python.copying.lost_changes import (
    LostChange,
    aliases_changed,
    inputs_changed,
    lost_changes,
)
from quorumlab.flows.python.copying.module_parts import ModuleParts
from quorumlab.flows.python.copying.set_up import SetUp
from quorumlab.flows.python.copying.tracing import Change
from quorumlab.flows.python.imported.model_objects import expect_unchanged
from quorumlab.flows.python.imported.sources import is_own, sources_of
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_process.protocol import IN_DOUBT, OF_CELLS, is_own_file
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.system.machine.locks import lock, open_to_lock, unlock
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.user_models.settings.secret_values import LONG_KEY, Secrets
from quorumlab.sim_core.versions.freezing.freeze import FROM_CELLS

Choices = Mapping[str, Mapping[str, object]]
"""For each parameter, its values by their labels."""
POLICIES = "intervention.apply"
"""The key in `Choices` for the functions of an intervention. These functions are not found through
a lookup function. Instead, each has a separate `FILE.py:NAME` entry in `ModelFile.lookups`."""


@dataclass(frozen=True)
class ModelFile:
    """A generated model file that is ready to be written."""

    path: Path
    text: str
    model: str
    """The name of the model in the file, or an empty string if the file has only values."""
    lookups: dict[str, str] = field(default_factory=dict)
    """For each parameter, the function that returns a value by its label, as `MODULE:NAME`."""
    generators: Sequence[str] = ()
    lost: Sequence[LostChange] = ()
    """The changes that cells have made to other modules, and that the file does not reproduce."""
    left_state: Sequence[str] = ()
    """The variables in the file that may hold state from an earlier call of the model."""

    @contextmanager
    def in_place(self) -> Iterator[None]:
        """Write the file, and hold a lock during the `with` block.

        The caller stores the model's version inside the block.

        The lock is needed because several processes may run one script at once, each with different
        values.

        Raises:
            UserError: `write` fails, or a program on another host has replaced the file.
        """
        folder = open_to_lock(self.path.parent)
        try:
            with suppress(OSError):  # on a file system without locks, rely on the check below
                lock(folder)
            self.write()
            yield
            if self.path.read_text("utf-8").partition("\n")[2] != self.text:
                raise ConfigurationError(
                    f"another program has written its model to {self.path} at the same moment",
                    advice="Start this program again, or give each program its own copy of the folder",
                )
        finally:
            with suppress(OSError):  # a forked process may still have the folder open
                unlock(folder)
            os.close(folder)

    def write(self) -> None:
        """Write the file, replacing an earlier generated file.

        Raises:
            UserError: The user has created or edited a file of this name, or writing fails.
        """
        if os.path.lexists(self.path):
            head, _, rest = self.path.read_text("utf-8", errors="replace").partition("\n")
            if not head.startswith(FROM_CELLS) or not head.endswith(_checksum(rest)):
                raise ConfigurationError(
                    f"{self.path} has changes of yours, and would be overwritten. Rename or delete it"
                )
            if rest == self.text:
                return
        heading = f"{FROM_CELLS} from a notebook or a script. Edit that instead. Checksum:"
        write_whole(self.path, f"{heading} {_checksum(self.text)}\n{self.text}")


def path_of_file(title: str, cells: Cells, model: object) -> Path:
    """Return the path of the generated file. If `model` is None, the file holds only values."""
    # The file goes beside a script, so that paths relative to `__file__` keep working.
    folder = cells.script.path.parent if cells.script and model else project_folder()
    return folder / f"{title}{OF_CELLS}.py"


def model_file(
    title: str,
    model: object,
    choices: Choices,
    passed: Sequence[object] = (),
    home: ModuleType | None = None,
) -> ModelFile:
    """Generate the file for a model from `__main__` and for objects among the parameter values.

    Args:
        title: The start of the file's name, usually the name of the model.
        model: The function or class, or None if the file needs only parameter values.
        choices: For each parameter that takes objects, its values by label.
        passed: The objects that are passed as parameters. The runs get them in their current state,
            so changes to them cause no refusal.
        home: The module of the model, if the model is imported by the runs rather than copied.

    Raises:
        ConfigurationError: Something that the model or the values need cannot be copied.
    """
    random_state = random.getstate()
    cells = Cells.of(model)
    shared = dict[int, object]()
    path = path_of_file(title, cells, model)
    write_draft = partial(_write_draft, cells, path, model, choices, shared)
    try:
        # The first draft shows which values are shared, and which modules the model uses.
        writer, name, lookups = write_draft(ModuleParts(cells, ()))
        modules = _with_imports(writer.draft.modules | ({home.__name__} if home else set()))
        set_up = SetUp(cells, modules) if model else None
        parts = ModuleParts(cells, modules)
        aliases = aliases_changed(cells, parts) if model else []
        changed_parts = [alias.value for alias in aliases if parts.place_of(alias.value)]
        n_further_drafts = 0
        if shared or any(map(parts.place_of, writer.copied.values())):
            n_further_drafts = 1
        if changed_parts or (set_up and set_up.carried):  # these may reveal more shared values
            n_further_drafts = 2
        for _ in range(n_further_drafts):
            writer, name, lookups = write_draft(parts, set_up, changed_parts)
    finally:
        random.setstate(random_state)  # executing the draft has drawn seeds from it
        gc.collect()  # removes the draft's classes from the `__subclasses__()` of their bases
    draft = writer.draft
    user_modules = _user_modules(writer.draft.modules)
    expect_no_secret([*draft.head, *draft.statements])
    history = History(cells, model, cells.blocks if model else [])
    by_calls = history.changed_by_calls
    assigned = set_up.changed_names if set_up else set()
    # These variables may differ from their files: the script has set them on purpose, or a call of
    # the model has changed them.
    changed = {
        *assigned,
        *(key for change in by_calls for _, key in change.way if type(key) is str),
    }
    changed |= parts.variables_with([*writer.copied.values(), *(c.holder for c in by_calls)])
    for module in user_modules:
        expect_unchanged(sources_of(module), title, is_from_cells=True, carried=changed)
    first = [*_search_path(draft), *draft.head, *draft.imports]
    in_doubt = history.in_doubt(vars(draft.module).keys() & cells.variables.keys(), writer.copied)
    comment = f"{IN_DOUBT} {' '.join(in_doubt)}\n" if in_doubt else ""
    code = draft.first_line + _join_statements(["\n".join(first) + "\n", *draft.statements])
    defined = (key for key, (_, value) in writer.names.items() if cells.has_defined(value))
    reaching = {*writer.copied, *defined, *map(id, passed)}
    aliases += inputs_changed(history, parts, user_modules, reaching)
    state = {change.label for change in history.left_state if _is_written(change, writer, assigned)}
    return ModelFile(
        path=path,
        text=comment + code,
        model=name,
        lookups=lookups,
        generators=sorted(set(writer.generators)),
        lost=lost_changes(cells, user_modules, passed, set_up, aliases, writer.copied),
        left_state=sorted(state),
    )


def _with_imports(modules: set[str]) -> set[str]:
    """Return the given module names, plus the names of further imported modules.

    Imports are followed only through the user's modules, not through libraries.
    """
    sources = [source for module in _user_modules(modules) for source in sources_of(module)]
    names = modules | {name for source in sources for name in source.imports()}
    return names | {source.module.__name__ for source in sources}


def _is_written(change: Change, writer: Definitions, assigned: set[str]) -> bool:
    """Return whether a changed value is copied into the file, rather than imported by the runs."""
    cells = writer.cells
    holder = change.holder
    is_of_cells = holder is cells.variables or cells.has_defined(holder)
    return is_of_cells or id(holder) in writer.copied or change.way[-1][1] in assigned


def _write_draft(
    cells: Cells,
    path: Path,
    model: object,
    choices: Choices,
    shared: dict[int, object],
    parts: ModuleParts,
    set_up: SetUp | None = None,
    changed_parts: Sequence[object] = (),
) -> tuple[Definitions, str, dict[str, str]]:
    """Write one draft of the model file in memory.

    Return the draft's writer, the name of the model in the draft, and the value for
    `ModelFile.lookups`.
    """
    is_lazy = cells.variables.get("annotations") is __future__.annotations
    draft = Draft(path, cells.variables, has_lazy_annotations=is_lazy)
    writer = Definitions(cells, draft, shared, parts)
    lookups = {}
    if set_up is not None:
        set_up.write(writer)
    with refusing(f"model={path.stem.removesuffix(OF_CELLS)}"):
        name = "" if model is None else writer.expression(model)
    for label, function in choices.get(POLICIES, {}).items():
        with refusing(f"the intervention {label}"):
            function_name = writer.expression(function)
            if not function_name.isidentifier():
                code = function_name
                function_name = draft.new_name(label if label.isidentifier() else "policy")
                writer.add(f"{function_name} = {code}")
        lookups[f"{POLICIES} {label}"] = f"{path}:{function_name}"
    for parameter, values in choices.items():
        if parameter == POLICIES:
            continue
        with refusing(f"the parameter {parameter}"):
            lookup = draft.new_name(f"{parameter}_called")
            table = writer.expression({k: writer.as_it_is(values[k]) for k in sorted(values)})
            writer.add(f"def {lookup}(_label):\n    return {table}[_label]")
        lookups[parameter] = f"{path.stem}:{lookup}"
    writer.finish()
    for part in changed_parts:  # the model may read them only through their module
        with refusing("".join(parts.place_of(part) or ())):
            writer.expression(part)
        writer.finish()
    return writer, name, lookups


def expect_no_secret(statements: Iterable[str]) -> None:
    """Check that the statements contain no key or password.

    Raises:
        ConfigurationError: A statement appears to contain a key or password.
    """
    secrets = Secrets({name: value for name, value in os.environ.items() if len(value) >= LONG_KEY})
    for statement in statements:
        if is_secret("", statement.encode()) or secrets.hidden(statement) != statement:
            raise ConfigurationError(
                f"`{re.split('[=(:]', statement)[0].strip()}` seems to hold a key or a password, and would "
                "be stored with the model. Read it from os.environ inside the model's function. "
                "If it is not a secret, rename it"
            )


def _user_modules(names: Iterable[str]) -> list[ModuleType]:
    """Return the loaded modules among `names` that belong to the user."""
    return [sys.modules[n] for n in sorted(names) if n in sys.modules and is_own(sys.modules[n])]


def _search_path(draft: Draft) -> list[str]:
    """Return the lines that extend `sys.path`, so that runs find the user's modules."""
    folders = set()
    for source in (
        source for module in _user_modules(draft.modules) for source in sources_of(module)
    ):
        package = source.module.__package__
        folders.add(source.path.parents[package.count(".") + 1 if package else 0])
    for name in {
        module_name.partition(".")[0] for module_name in draft.modules
    } - sys.modules.keys():
        spec = PathFinder.find_spec(name)  # a function imports it when it is first called
        if spec is not None and spec.origin and is_own_file(spec.origin):
            folders.add(Path(spec.origin).parents[spec.submodule_search_locations is not None])
    folders -= {draft.path.parent}
    relative_folders = sorted(
        {relative_name(folder, project_folder()) for folder in folders} - {"."}
    )
    return ["import sys", f"sys.path[1:1] = {relative_folders!r}"] if relative_folders else []


def _join_statements(statements: list[str]) -> str:
    """Join statements into a string, with blank lines around multi-line statements."""
    parts = (
        ("\n\n\n" if "\n" in before + text else "\n") + text.strip()
        for before, text in pairwise(["", *statements])
    )
    return "".join(parts).lstrip() + "\n"


def _checksum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]

"""Write a model of `__main__`, and values that no configuration can hold, to a file of the project.

Runs happen in other processes, which cannot import a notebook, and would miss what a script does under
`if __name__ == "__main__":`. So they get a file that has the definitions which the model reaches, and the
present values of the variables that it reads. From

    demand = np.ones(3)
    def simulate(staff): return {"income": staff * demand.mean()}
    if __name__ == "__main__":
        demand = np.full(3, 20.0)
        quorumlab.run(model=simulate, ...)

comes `simulate_from_cells.py`, with `simulate` and `demand = array([20.0, 20.0, 20.0])`. From there on it is
a model like any other: other values make another version of it.

The file's first line has a checksum of the rest. A file without it, or one that the user has edited, is
never overwritten.

The file is source, and not a pickle. A pickle differs between processes, so no run would be reused
after a restart. It would also hide paths, seeds and secrets from the checks that read code. Each
definition is executed once more and compared with the original, and a difference is refused
(`definitions.py`). `ways.py` decides whether a model gets such a file.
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

from quorumlab.flows.archive.privacy import is_secret
from quorumlab.flows.python.imported.sources import is_own, sources_of
from quorumlab.flows.python.model_objects import expect_unchanged
from quorumlab.flows.python.notebook.cells import Cells
from quorumlab.flows.python.notebook.definitions import Definitions, refusing
from quorumlab.flows.python.notebook.draft import Draft
from quorumlab.flows.python.notebook.left_state import Change, LeftState, left_state
from quorumlab.flows.python.notebook.lost_changes import LostChange, aliases_changed, lost_changes
from quorumlab.flows.python.notebook.module_parts import ModuleParts
from quorumlab.flows.python.notebook.set_up import SetUp
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.user_models.model_process.protocol import is_own_file
from quorumlab.sim_core.versions.fingerprints import OF_CELLS
from quorumlab.sim_core.versions.freeze import FROM_CELLS

Choices = Mapping[str, Mapping[str, object]]
"""For each parameter, its values by their labels."""
POLICIES = "intervention.apply"
"""Among the choices, the functions of an intervention. The lookup of each is its own `FILE.py:NAME`."""


@dataclass(frozen=True)
class ModelFile:
    """A file that is ready to be written."""

    path: Path
    text: str
    model: str
    """The name of the model in it, if it has one."""
    lookups: dict[str, str] = field(default_factory=dict)
    """For each parameter, the function that returns a value by its label, as `MODULE:NAME`."""
    generators: Sequence[str] = ()
    lost: Sequence[LostChange] = ()
    """What cells have changed in other modules, and the file does not have."""
    left_state: Sequence[str] = ()
    """The variables in the file that may hold what an earlier call of the model has left."""

    @contextmanager
    def in_place(self) -> Iterator[None]:
        """Write the file, and keep other programs from replacing it until the block has stored its version.

        Several processes may run one script at once, each with its own values.

        Raises:
            UserError: as `write`, or a program on another host has replaced it.
        """
        import fcntl

        folder = os.open(self.path.parent, os.O_RDONLY)
        try:
            with suppress(OSError):  # a file system without locks leaves only the check below
                fcntl.flock(folder, fcntl.LOCK_EX)
            self.write()
            yield
            if self.path.read_text("utf-8").partition("\n")[2] != self.text:
                raise ConfigurationError(
                    f"another program has written its model to {self.path} at the same moment",
                    advice="Start this one again, or give each its own copy of the folder",
                )
        finally:
            with suppress(OSError):  # a fork may still have the folder open
                fcntl.flock(folder, fcntl.LOCK_UN)
            os.close(folder)

    def write(self) -> None:
        """Write the file in place of an earlier one.

        Raises:
            UserError: the user has made or changed a file of its name, or it cannot be written.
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
    """Return where the file for a model of `__main__`, or for None, is written."""
    # Beside a script, the model finds its files from `__file__`.
    folder = cells.script.path.parent if cells.script and model else project_folder()
    return folder / f"{title}{OF_CELLS}.py"


def model_file(
    title: str,
    model: object,
    choices: Choices,
    passed: Sequence[object] = (),
    home: ModuleType | None = None,
) -> ModelFile:
    """Return the file for a model of `__main__`, or for None, and for the values of parameters.

    `passed` objects reach the runs as parameters, with whatever was changed in them. `home` is the module
    of a model that is imported.

    Raises:
        ConfigurationError: something that they need cannot be carried.
    """
    state = random.getstate()
    cells = Cells.of(model)
    shared = dict[int, object]()
    path = path_of_file(title, cells, model)
    drafted = partial(_drafted, cells, path, model, choices, shared)
    try:
        # The first draft shows which values are shared, and which modules the model uses.
        writer, name, lookups = drafted(ModuleParts(cells, ()))
        modules = _with_imports(writer.draft.modules | ({home.__name__} if home else set()))
        set_up = SetUp(cells, cells.script, modules) if cells.script and model else None
        parts = ModuleParts(cells, modules)
        aliases = aliases_changed(cells, parts) if model else []
        changed_parts = [each.value for each in aliases if parts.place_of(each.value)]
        n_further_drafts = 0
        if shared or any(map(parts.place_of, writer.copied.values())):
            n_further_drafts = 1
        if changed_parts or (set_up and set_up.carried):  # these may show more that is shared
            n_further_drafts = 2
        for _ in range(n_further_drafts):
            writer, name, lookups = drafted(parts, set_up, changed_parts)
    finally:
        random.setstate(state)  # the draft has seeded generators from it
        gc.collect()  # until then, its classes are among those of their bases
    draft = writer.draft
    own = _own(writer.draft.modules)
    expect_no_secret([*draft.head, *draft.statements])
    left = left_state(cells, model, cells.blocks) if model else LeftState([], [])
    assigned = set_up.changed_names if set_up else set()
    # These differ from their files on purpose, or since a call of the model has changed them.
    changed = {
        *assigned,
        *(key for each in left.changes for _, key in each.way if type(key) is str),
    }
    changed |= parts.variables_with([*writer.copied.values(), *(c.holder for c in left.changes)])
    for module in own:
        expect_unchanged(sources_of(module), title, is_from_cells=True, carried=changed)
    first = [*_search_path(draft), *draft.head, *draft.imports]
    return ModelFile(
        path=path,
        text=draft.first_line + _joined(["\n".join(first) + "\n", *draft.statements]),
        model=name,
        lookups=lookups,
        generators=sorted(set(writer.generators)),
        lost=lost_changes(cells, own, passed, set_up, aliases, writer.copied),
        left_state=sorted({c.label for c in left.state if _is_written(c, writer, assigned)}),
    )


def _with_imports(modules: set[str]) -> set[str]:
    """Return the names of some modules, with those of all that the user's modules among them import."""
    sources = [source for each in _own(modules) for source in sources_of(each)]
    found = modules | {name for source in sources for name in source.imports()}
    return found | {source.module.__name__ for source in sources}


def _is_written(change: Change, writer: Definitions, assigned: set[str]) -> bool:
    """Return whether the file has a changed value. Otherwise the runs import it again."""
    cells = writer.cells
    holder = change.holder
    is_of_cells = holder is cells.variables or cells.has_defined(holder)
    return is_of_cells or id(holder) in writer.copied or change.way[-1][1] in assigned


def _drafted(
    cells: Cells,
    path: Path,
    model: object,
    choices: Choices,
    shared: dict[int, object],
    parts: ModuleParts,
    set_up: SetUp | None = None,
    changed_parts: Sequence[object] = (),
) -> tuple[Definitions, str, dict[str, str]]:
    """Return what has written a draft, the name of the model in it, and the `lookups`."""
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
            own = writer.expression(function)
            if not own.isidentifier():
                code = own
                own = draft.new_name(label if label.isidentifier() else "policy")
                writer.add(f"{own} = {code}")
        lookups[f"{POLICIES} {label}"] = f"{path}:{own}"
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
    """Check that a file would hold no key or password.

    Raises:
        ConfigurationError: it seems to.
    """
    for statement in statements:
        if is_secret("", statement.encode()):
            raise ConfigurationError(
                f"`{re.split('[=(:]', statement)[0].strip()}` seems to hold a key or a password, and would "
                "be stored with the model. Let the model read it from os.environ. If it is none, rename it"
            )


def _own(names: Iterable[str]) -> list[ModuleType]:
    """Return the user's modules among some, as far as they are loaded."""
    return [sys.modules[n] for n in sorted(names) if n in sys.modules and is_own(sys.modules[n])]


def _search_path(draft: Draft) -> list[str]:
    """Return the lines that let runs find the user's own modules where this process finds them."""
    folders = set()
    for source in (each for module in _own(draft.modules) for each in sources_of(module)):
        package = source.module.__package__
        folders.add(source.path.parents[package.count(".") + 1 if package else 0])
    for name in {each.partition(".")[0] for each in draft.modules} - sys.modules.keys():
        found = PathFinder.find_spec(name)  # a function imports it when it is first called
        if found is not None and found.origin and is_own_file(found.origin):
            folders.add(Path(found.origin).parents[found.submodule_search_locations is not None])
    folders -= {draft.path.parent}
    others = sorted({os.path.relpath(folder, project_folder()) for folder in folders} - {"."})
    return ["import sys", f"sys.path[1:1] = {others!r}"] if others else []


def _joined(statements: list[str]) -> str:
    """Return statements as a text, with empty lines around those of several lines."""
    parts = (
        ("\n\n\n" if "\n" in before + text else "\n") + text.strip()
        for before, text in pairwise(["", *statements])
    )
    return "".join(parts).lstrip() + "\n"


def _checksum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]

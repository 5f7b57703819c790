"""Decide which of a run's parameters go into which file, and return the contents of these files.

Many models take no arguments, and read their values from a file. To sweep such a model unchanged, each
run gets its own edit of that file, in the private copy. The user's own file is never touched. There
are three kinds of such files:

- The model itself, if it is a script or a notebook. Its constants, such as `BEDS = 20`, are parameters.
- The `parameter_file`, whose keys are parameters.
- The `templates`, in which `{{beds}}` marks the place of a value.

The first two are *editable*: they hold defaults, and only values that differ from these are replaced.
A template holds no values, so all its fields are filled in each run. `edits/` knows the formats.

For example, with `parameter_file=config.yaml parameters.ward.beds=30`, the line `beds: 20` under
`ward:` becomes `beds: 30`. If the file has a key `seed`, that gets the run's seed.

`signatures.py` adds these names to the model's own parameters, `request.py` asks for a run's contents,
and `LoadedModel.ask` writes them into the private copy.
"""

from __future__ import annotations

import io
import tokenize
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.earlier.encodings import stored_encoding
from quorumlab.sim_core.model_process.generators import derived_seed
from quorumlab.sim_core.model_process.nested import with_values
from quorumlab.sim_core.model_process.protocol import Values
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.user_models.settings.external import ExternalSettings
from quorumlab.sim_core.versions.fingerprints import MAX_COPIED_BYTES
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import Version

if TYPE_CHECKING:
    from quorumlab.sim_core.user_models.edits.document import Document
    from quorumlab.sim_core.user_models.edits.templates import Template


def is_from_before_stamps(settings: ExternalSettings) -> bool:
    """Return whether a release up to 0.8.0 has stored settings. New ones get a stamp with their binding."""
    return settings.binding is not None and not settings.stamp


class EditedFiles:
    """A script with constants, a `parameter_file` and `templates`, by their names in a version."""

    def __init__(
        self,
        settings: ExternalSettings,
        version: Version,
        store: VersionStore,
        script: Values | None,
    ) -> None:
        """Read the files. `script` has the `source` and `constants` of a model that is a script.

        Raises:
            ConfigurationError: one of them cannot be edited.
        """
        self._version = version
        self._store = store
        self.originals: dict[str, bytes] = {}
        self._is_earlier = is_from_before_stamps(settings)
        self._encodings: dict[str, str] = {}
        """The files of an earlier release's experiment that are edited as UTF-8, and converted back."""
        self.editables: dict[str, Document] = {}
        self.notebook: str | None = None
        """The name of the model, if it is a notebook. `originals` has its source, not its JSON."""
        if script is not None:
            self._add_script(settings.program, script)
        if settings.parameter_file is not None:
            name = self._read(settings.parameter_file, "parameter_file")
            from quorumlab.sim_core.user_models.edits.formats import parameter_file

            content = self.originals[name] if name.endswith(".py") else self._for_editing(name)
            self.editables.setdefault(name, parameter_file(name, content))
        names = [self._read(path, "templates") for path in settings.templates]
        self.templates = {name: _template(name, self._for_editing(name)) for name in names}
        self.takes: dict[str, set[str]] = {}
        """The top-level parameters of each editable file."""
        # The parameter file comes first, so that a script does not claim the names that it computes
        # from that file.
        for name, file in reversed(self.editables.items()):
            # In a script, `rate = config["rate"] / 60` is no place for the file's `rate`.
            computed = file.others.keys() - set().union(*self.takes.values())
            self.takes[name] = file.defaults.keys() | computed

    @property
    def fields(self) -> list[str]:
        """The dotted names in the templates."""
        return list(dict.fromkeys(name for each in self.templates.values() for name in each.fields))

    @property
    def names(self) -> set[str]:
        """The top-level parameters that go into a file."""
        found = set[str]().union(*self.takes.values())
        return found | {field.partition(".")[0] for field in self.fields}

    def contents(
        self,
        changed: Values,
        parameters: Values,
        seeds: Mapping[str, int],
        taken: Collection[str] = (),
    ) -> dict[str, bytes]:
        """Return a run's files. Editable ones get the `changed` values, templates all `parameters`.

        `taken` names the seeds that the model already gets as arguments. If a file has such a seed too,
        or an earlier file has, it gets a derived value, so that no two streams are the same.

        Raises:
            ConfigurationError: a key is unknown, or a value cannot be written there.
        """
        contents = dict(self.originals)
        taken = set(taken)
        for name, encoding in self._encodings.items():
            contents[name] = contents[name].decode(encoding).encode()
        for name, file in self.editables.items():
            own_seeds = {
                path: derived_seed(seed, name) if path in taken else seed
                for path, seed in seeds.items()
                if path.partition(".")[0] in self.takes[name]
            }
            taken |= own_seeds.keys()
            own = with_values(
                {k: v for k, v in changed.items() if k in self.takes[name]}, own_seeds
            )
            contents[name] = file.edited(own) if own else contents[name]
        for name, template in self.templates.items():
            filling = _template(name, contents[name]) if name in self.editables else template
            contents[name] = filling.filled(with_values(parameters, {**seeds}))
        for name, encoding in self._encodings.items():
            try:
                contents[name] = contents[name].decode().encode(encoding)
            except UnicodeEncodeError as error:
                raise ConfigurationError(
                    f"{name}: its encoding, {encoding}, cannot represent "
                    f"{error.object[error.start]!a}. Save it as UTF-8, and start a new experiment"
                ) from None
        return contents

    def constants(self, changed: Values, seeds: Collection[str]) -> Values:
        """Return the paths and values that a run's Python files should keep, apart from the seeds."""
        from quorumlab.sim_core.user_models.edits.python_source import PythonSource

        return {
            name: [
                (path, text)
                for path, text in file.constants(
                    {k: v for k, v in changed.items() if k in self.takes[name]}
                )
                if ".".join(path) not in seeds
            ]
            for name, file in self.editables.items()
            if isinstance(file, PythonSource) and name not in self.templates
        }

    def for_import(self, parameters: Values) -> dict[str, bytes]:
        """Return the templates with any values, so that a model that reads them can be imported."""
        missing = {field: 1 for field in self.fields if value_at(parameters, field) is None}
        return self.contents({}, parameters, missing) if self.templates else {}

    def _add_script(self, path: str, script: Values) -> None:
        if path.endswith(".ipynb"):
            name = self.notebook = self._name_of(path)
            self.originals[name] = script["source"].encode()
            encoding = "utf-8"
        else:
            name = self._read(path, "--model")
            encoding, _ = tokenize.detect_encoding(io.BytesIO(self.originals[name]).readline)
        from quorumlab.sim_core.user_models.edits.python_source import PythonSource

        self.editables[name] = PythonSource(name, script["source"], script["constants"], encoding)

    def _for_editing(self, name: str) -> bytes:
        content = self.originals[name]
        is_python = name in self.editables and name not in self._encodings
        if not self._is_earlier or is_python:  # Python source declares its encoding
            return content
        self._encodings[name] = stored_encoding(content)
        return content.decode(self._encodings[name]).encode()

    def _name_of(self, path: str) -> str:
        return relative_name(absolute(path, self._version.start), self._version.root)

    def _read(self, path: str, key: str) -> str:
        name = self._name_of(path)
        if name not in self.originals:
            file = self._version.files.get(name)
            if file is None or not file.is_copied:
                raise ConfigurationError(
                    f"each run needs its own copy of {path}, so the file must be inside "
                    f"{self._version.root} and no larger than {MAX_COPIED_BYTES >> 20} MiB",
                    key=key,
                )
            self.originals[name] = self._store.content(file.sha256)
        return name


def value_at(values: Any, path: str) -> Any:
    """Return what a dotted name leads to in nested dictionaries and lists, or None."""
    for part in path.split("."):
        if isinstance(values, list | tuple):
            values = {str(index): item for index, item in enumerate(values)}
        values = values.get(part) if isinstance(values, dict) else None
    return values


def _template(name: str, content: bytes) -> Template:
    from quorumlab.sim_core.user_models.edits.templates import Template

    return Template(name, content)

"""Determine how the runs of stored experiments got their model.

The runs can import a script's model from several kinds of file, called *forms* (see `Form`).
An edit of the script can change which form is chosen. The run key depends on the form, so
runs of one form are never reused for another. So `ways.py` continues an experiment in its stored
form, if that gives the same results.
"""

from __future__ import annotations

from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

from quorumlab.flows.python.copying.module_parts import ABOUT_EXISTING
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.user_models.settings.external import name_of
from quorumlab.sim_core.versions.store import VersionStore, version_of

ABOUT_TOP_LEVEL = "# The top level of a script, without the code that starts its experiments."


class Form(Enum):
    """The kind of file from which the runs import the model."""

    SCRIPT = auto()
    """The script itself."""
    TOP_LEVEL = auto()
    """A file with the script's top level."""
    COPIES = auto()
    """A file with copies of the current values."""
    REFERENCES = auto()
    """A file with copies of the current values, but references to objects of other modules."""

    @classmethod
    def of(cls, text: str) -> Form:
        """Return the form of a file that quorumlab has written."""
        if ABOUT_TOP_LEVEL in text:
            return cls.TOP_LEVEL
        return cls.REFERENCES if ABOUT_EXISTING in text else cls.COPIES


class Place(NamedTuple):
    """The workspace and experiment in which the results of a call will be stored."""

    workspace: Path
    experiment: str
    """The name of the experiment, or an empty string if the name is generated."""

    def stored_configs(self) -> dict[str, dict[str, Any]]:
        """Return the configuration of each stored experiment by name, the latest first."""
        if not Workspace(self.workspace).has_ledger:
            return {}
        with opened(self.workspace) as (_, ledger):
            return {stored.name: stored.config for stored in ledger.experiments()}

    def stored_forms(self, file: Path, program: str = "") -> dict[str, Form]:
        """Return the `Form` of this model in each experiment that used it, by name, latest first.

        Args:
            file: The path of the generated model file.
            program: The `FILE.py:NAME` of the model in its script, if it has one.
        """
        forms = {}
        for name, config in self.stored_configs().items():
            if program and name_of(config.get("program") or "") == name_of(program):
                forms[name] = Form.SCRIPT
            elif text := self._stored_text(config, file):
                forms[name] = Form.of(text)
        return forms

    def _stored_text(self, config: dict[str, Any], file: Path) -> str:
        references = [config.get("program"), config.get("classes"), config.get("intervention")]
        version = version_of(self.workspace, config) if file.stem in str(references) else None
        for name, stored in version.files.items() if version else ():
            if Path(name).name == file.name and stored.is_copied:
                return VersionStore(self.workspace).content(stored.sha256).decode()
        return ""

"""Say how the runs of stored experiments have got their model.

A script's model can reach the runs in several *forms*, and releases have chosen differently among them.
The form is part of what a run's key covers, so runs of one form are never reused for another. `ways.py`
looks at the stored forms for two purposes: to continue an experiment if that gives the same numbers,
and otherwise to keep its name from being refused as taken.
"""

from __future__ import annotations

from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

from quorumlab.flows.python.notebook.module_parts import ABOUT_EXISTING
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.user_models.settings import name_of
from quorumlab.sim_core.versions.store import VersionStore, version_of

ABOUT_TOP_LEVEL = "# The top level of a script, without the code that starts its experiments."


class Form(Enum):
    """What the runs import."""

    SCRIPT = auto()
    """The script itself, as up to 0.5.0."""
    TOP_LEVEL = auto()
    """A file with the script's top level."""
    COPIES = auto()
    """A file with copies of the present values. In 0.6.0, these included the parts of other modules."""
    REFERENCES = auto()
    """The same, with references to the parts of other modules."""

    @classmethod
    def of(cls, text: str) -> Form:
        """Return the form of a file that quorumlab has written."""
        if ABOUT_TOP_LEVEL in text:
            return cls.TOP_LEVEL
        return cls.REFERENCES if ABOUT_EXISTING in text else cls.COPIES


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

    def stored_forms(self, file: Path, program: str = "") -> dict[str, Form]:
        """Return the form of each experiment that has used a written file or a script, the latest first."""
        found = {}
        for name, config in self.stored_configs().items():
            if program and name_of(config.get("program") or "") == name_of(program):
                found[name] = Form.SCRIPT
            elif text := self._stored_text(config, file):
                found[name] = Form.of(text)
        return found

    def _stored_text(self, config: dict[str, Any], file: Path) -> str:
        places = [config.get("program"), config.get("classes"), config.get("intervention")]
        version = version_of(self.workspace, config) if file.stem in str(places) else None
        for name, stored in version.files.items() if version else ():
            if Path(name).name == file.name and stored.is_copied:
                return VersionStore(self.workspace).content(stored.sha256).decode()
        return ""

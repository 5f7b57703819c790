"""Capabilities of models whose runs depend on code or files that change between experiments."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path, PureWindowsPath
from typing import Any, ClassVar, NamedTuple

from quorumlab.sim_core.model_interface.capabilities import Capability
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.system.machine.paths import is_from_the_top
from quorumlab.sim_core.text.doubts import Doubt

Stored = Mapping[str, Any]
"""Settings as plain values, as the ledger stores them."""


class Source(NamedTuple):
    """The code that an experiment runs."""

    name: str
    short_name: str
    version: str | None = None
    """The version of that code, or None if it is `Model.version`."""
    commit: str | None = None
    has_uncommitted_changes: bool = False

    @property
    def title(self) -> str:
        """The name of the code, without the folder of its file."""
        return (
            PureWindowsPath(self.name).name
            if is_from_the_top(self.name) and ".py:" in self.name
            else self.name
        )


class Provenance(Capability):
    """The model explains stored experiments: which code they ran, and how two of them differ."""

    version_keys: ClassVar[tuple[str, ...]] = ()
    """Settings whose changes `changed_files` describes."""
    noted_keys: ClassVar[tuple[str, ...]] = ()
    """The settings that quorumlab fills in by itself, and that no user has chosen."""
    name_key: ClassVar[str] = "model"
    """The setting that says which code is run."""

    def can_debug(self, settings: Any) -> bool:
        """Return whether `replay --pdb` can show where a run has failed."""
        del settings
        return False

    def code_versions(self, identity: Stored) -> dict[str, str]:
        """Return the version of each piece of code in a run's stored `identity`, by its name.

        These are the pieces that `Model.version` does not cover. `compare` refuses two versions of one.
        """
        return {}

    def source_of(self, workspace: Path | None, config: Stored) -> Source:
        """Return the code that a point runs. Without a workspace, its commit stays unknown."""
        return Source(config["model"], config["model"])

    def changed_files(self, workspace: Path, old: Stored, new: Stored) -> list[str]:
        """Return how the files of two experiments differ, as far as that is known."""
        return []

    def has_only_added_files(self, workspace: Path, old: Stored, new: Stored) -> bool:
        """Return whether all of `changed_files` are files that the old experiment did not have."""
        return False

    def can_reuse(self, settings: Stored, details: Stored) -> bool:
        """Return whether a stored result with these `Progress.details` can stand for a run of its key."""
        return True

    def can_share(self, settings: Any, details: Stored, folder: Path) -> bool:
        """Return whether a further experiment may get a stored result, whose files are in `folder`."""
        return True

    def is_current(self, config: Stored) -> bool:
        """Return False for settings from a release whose runs may differ from today's."""
        return True

    def why_outdated(self, experiment: str, keys: set[str]) -> str | None:
        """Return why an experiment must start over, if these keys of its runs' identity have changed.

        None means that the user has changed them, so that the name is refused.
        """
        return None

    def how_it_runs(self, config: Stored) -> Sequence[Note]:
        """Return notes on how the model is called at a point. The report shows them."""
        return ()

    def details_for(self, settings: Stored, details: dict[str, Any]) -> dict[str, Any]:
        """Return a run's stored details as they hold for one of the points that share the run."""
        del settings
        return details

    def caveats_of(self, config: Stored, details: Iterable[Stored]) -> Sequence[Doubt | str]:
        """Return warnings about a whole experiment, given the `Progress.details` of its runs."""
        return ()

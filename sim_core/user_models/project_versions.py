"""How experiments of a user's model follow the changes of its project.

Only the driver calls these methods. They import the ledger late, which keeps workers small.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.model_interface.provenance import Stored
from quorumlab.sim_core.project_versions import ProjectVersions
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.versions.store import VersionStore

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger


class ExternalVersions(ProjectVersions):
    """Each experiment runs the frozen version that its settings name."""

    def continued(self, config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
        """Keep an experiment's version if only the outputs of its runs have changed the project."""
        from quorumlab.sim_core.user_models.continuing import continued

        return continued(config, points)

    def working_folder(self, config: ExperimentConfig, workspace: Path) -> Path | None:
        """Return the folder of the version that the settings name, if the workspace still has it."""
        store = VersionStore(workspace)
        with suppress(WorkspaceError):
            if frozen := getattr(config, "frozen", None):
                return store.start_of(store.version(frozen))
        return None

    def notes_before_registering(self, ledger: Ledger, name: str, config: Stored) -> Sequence[str]:
        """Name the changed files that no stored run has used."""
        from quorumlab.sim_core.user_models.reuse_notes import unused_changes

        return unused_changes(ledger, name, config)

    def notes_after_registering(self, ledger: Ledger, name: str) -> Sequence[str]:
        """Show the binding, and what reuse rests on."""
        from quorumlab.sim_core.user_models.reuse_notes import version_notes

        return list(version_notes(ledger, name))

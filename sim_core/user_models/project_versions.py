"""How experiments of a user's model follow the changes of its project.

Only the driver calls these methods. They import the ledger late, which keeps workers small.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.errors import ConfigurationError, WorkspaceError
from quorumlab.sim_core.model_interface.provenance import Stored
from quorumlab.sim_core.project_versions import ProjectVersions
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.user_models.settings.external import name_of
from quorumlab.sim_core.versions.store import VersionStore

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger
    from quorumlab.sim_core.runs.same_run import RunContent
    from quorumlab.sim_core.runs.simulate import RunSpec


class ExternalVersions(ProjectVersions):
    """Each experiment runs the frozen version that its settings name."""

    def continued(self, config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
        """Keep an experiment's version if only the outputs of its runs have changed the project."""
        from quorumlab.sim_core.user_models.reuse.continuing import continued

        return continued(config, points)

    def working_folder(self, config: ExperimentConfig, workspace: Path) -> Path | None:
        """Return the folder of the version that the settings name, if the workspace still has it."""
        store = VersionStore(workspace)
        with suppress(WorkspaceError):
            if frozen := getattr(config, "frozen", None):
                return store.start_of(store.version(frozen))
        return None

    def expect_same_variables(self, ledger: Ledger, settings: Any, experiment: str) -> None:
        """Refuse to add runs to an experiment whose runs have read another value of a variable."""
        from quorumlab.sim_core.user_models.reuse.stored_use import changed_variables_of

        if names := changed_variables_of(ledger, settings.code, experiment):
            raise ConfigurationError(
                f"the runs of {experiment} have read {listed(names)}, which is different now",
                advice="Restore it, or use quorumlab run to simulate with the current values",
            )

    def runs_to_repeat(self, ledger: Ledger, settings: Any) -> Sequence[tuple[str, str]]:
        """Return the stored runs that have reached out, or whose incidental variables have changed."""
        from quorumlab.sim_core.user_models.reuse.stored_use import runs_to_repeat

        return runs_to_repeat(ledger, settings.code, name_of(settings.program))

    def repeated(self, stored: RunSpec, settings: Any) -> RunContent:
        """Execute a stored run again, in the version that the settings name."""
        from quorumlab.sim_core.user_models.running.repeated_run import repeated

        return repeated(stored, settings)

    def renewal(self, settings: Any) -> dict[str, str]:
        """Return the settings for the same files with a new code hash."""
        from quorumlab.sim_core.user_models.running.repeated_run import renewed_version

        version = renewed_version(settings)
        return {"code": version.code, "frozen": version.id}

    def notes_before_registering(self, ledger: Ledger, name: str, config: Stored) -> Sequence[str]:
        """Name the changed files that no stored run has used."""
        from quorumlab.sim_core.user_models.reuse.notes import unused_changes

        return unused_changes(ledger, name, config)

    def notes_after_registering(self, ledger: Ledger, name: str) -> Sequence[str]:
        """Show the binding, and what has changed since the last version."""
        from quorumlab.sim_core.user_models.reuse.notes import version_notes

        return list(version_notes(ledger, name))

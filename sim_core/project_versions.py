"""The capability of models that consult the ledger, which `model_interface` must not import."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.model_interface.capabilities import Capability
from quorumlab.sim_core.model_interface.provenance import Stored
from quorumlab.sim_core.settings import ExperimentConfig

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger
    from quorumlab.sim_core.runs.plan import Point
    from quorumlab.sim_core.runs.same_run import RunContent
    from quorumlab.sim_core.runs.simulate import RunSpec


class ProjectVersions(Capability):
    """Runs execute a frozen version of the user's project, and versions may share runs."""

    def continued(self, config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
        """Return a configuration with the version that its experiment began with, if that still holds."""
        return config

    def working_folder(self, config: ExperimentConfig, workspace: Path) -> Path | None:
        """Return the folder in which an experiment's version was frozen, if that is known."""
        return None

    def expect_same_variables(self, ledger: Ledger, settings: Any, experiment: str) -> None:
        """Check that an experiment's stored runs have read today's environment variables."""

    def runs_to_repeat(self, ledger: Ledger, settings: Any) -> Sequence[tuple[str, str]]:
        """Return the experiment and key of stored runs, of which one must be repeated before any reuse."""
        return ()

    def repeated(self, stored: RunSpec, settings: Any) -> RunContent:
        """Return what one of `runs_to_repeat` gives today."""
        raise NotImplementedError

    def renewal(self, settings: Any) -> dict[str, str]:
        """Return the settings with which no stored run is reused, after a repeat has differed."""
        raise NotImplementedError

    def notes_before_registering(self, ledger: Ledger, name: str, config: Stored) -> Sequence[str]:
        """Return what to tell the user about the runs that an experiment is going to reuse."""
        return ()

    def notes_after_registering(self, ledger: Ledger, name: str) -> Sequence[str]:
        """Return what to tell the user about the version that an experiment runs."""
        return ()

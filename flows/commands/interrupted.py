"""Let a repeated command continue its experiment, although its outputs have changed the project."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.models.external.reuse import changed_inputs
from quorumlab.sim_core.run_row import ENDED
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.versions.checkout import outdated
from quorumlab.sim_core.versions.delivery import is_delivered
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.store import version_of
from quorumlab.sim_core.versions.version import Kind, Version
from quorumlab.sim_core.workspace import Workspace

OF_THE_VERSION = ("code", "frozen")


def continued(config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
    """Return a configuration with the version of the project that its interrupted experiment has.

    It is returned as it is if there is no such experiment, or if more than the outputs of runs
    have changed the project.
    """
    today = version_of(config.workspace, config.model_dump(mode="json"))
    if today is None or not Workspace(config.workspace.expanduser().absolute()).has_ledger:
        return config
    with opened(config.workspace) as (place, ledger):
        for experiment in ledger.experiments():
            if experiment.state in ENDED or not _is_same(experiment, config, points):
                continue
            then = version_of(place.folder, experiment.config)
            if then is None or not _differ_by_outputs(ledger, then, today):
                continue
            has_results = all(row.has_result for row in ledger.runs_of(experiment.name))
            if has_results or not outdated(then, then.root):
                return config.with_settings({key: experiment.config[key] for key in OF_THE_VERSION})
    return config


def _differ_by_outputs(ledger: Ledger, then: Version, today: Version) -> bool:
    """Return whether deliveries explain all that has changed in a project."""
    if (then.root, then.libraries) != (today.root, today.libraries) or then.layout is None:
        return False
    names = {name for name, _ in {*then.meanings.items()} ^ {*today.meanings.items()}}
    changed = {*then.layout} ^ {*today.entries(today.root)}
    entries = {entry.name for entry in changed if entry.kind != Kind.FOLDER}
    names |= entries - {*today.outputs, os.path.relpath(ledger.workspace, today.root)}
    paths = [absolute(name, today.root) for name in names]
    paths += [
        absolute(name, today.start) for name in changed_inputs(ledger, then.code, today.start)
    ]
    return all(is_delivered(ledger.workspace, path) for path in paths)


def _is_same(experiment: Experiment, config: ExperimentConfig, points: Sequence[Point]) -> bool:
    """Return whether an experiment has the same runs, apart from the version of the project."""

    def runs_of(values: Mapping[str, Any]) -> list[Any]:
        keys = [*config.settings.model_fields, "experiment", "design", "optimise"]
        return [values.get(key) for key in keys if key not in (*OF_THE_VERSION, "workspace")]

    stored, given = [p["settings"] for p in experiment.points], [p.settings for p in points]
    is_alike = runs_of(experiment.config) == runs_of(config.model_dump(mode="json"))
    is_one_version = not any(key in settings for settings in given for key in OF_THE_VERSION)
    has_points = stored == (given or [{}]) or bool(config.optimise.factors)
    return is_alike and is_one_version and has_points

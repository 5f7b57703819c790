"""Keep an experiment free of runs that another version of its project has simulated with other files.

Versions share run keys as long as no run has used a file in which they differ. A later run may use one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.models.external.reuse import set_apart
from quorumlab.sim_core.models.external.settings import name_of
from quorumlab.sim_core.models.external.stored_use import runs_of_other_files
from quorumlab.sim_core.runs.plan import Point, plan_runs
from quorumlab.sim_core.versions.store import hold, version_of
from quorumlab.sim_core.versions.use import Contents


def has_foreign_runs(ledger: Ledger, name: str) -> bool:
    """Return whether a stored experiment has such runs."""
    keys = _foreign_keys(ledger, find_experiment(ledger, name))
    return bool(keys) and any(row.run_key in keys for row in ledger.runs_of(name))


def with_own_keys(
    ledger: Ledger, config: ExperimentConfig, points: Sequence[Point]
) -> tuple[ExperimentConfig, Sequence[Point]] | None:
    """Return a stored experiment with new run keys, if it would otherwise get such runs."""
    name = str(config.experiment.name)
    if not (keys := _foreign_keys(ledger, find_experiment(ledger, name))):
        return None
    planned = {run.spec.run_key for run in plan_runs(config, points).runs}
    if keys.isdisjoint(planned | {row.run_key for row in ledger.runs_of(name)}):
        return None

    def apart(values: Mapping[str, Any]) -> dict[str, str]:
        if (stored := version_of(ledger.workspace, values)) is None:
            return {}
        hold(version := set_apart(ledger, stored, name_of(values["program"])), {})
        return {"code": version.code, "frozen": version.id}

    base = config.model_dump(mode="json")
    changes = apart(base) | {"experiment": base["experiment"] | {"keep_old": True}}
    return config.with_settings(changes), [
        Point(label=point.label, settings=point.settings | apart(base | point.settings))
        if {"program", "frozen"} & point.settings.keys()
        else point
        for point in points
    ]


def _foreign_keys(ledger: Ledger, experiment: Experiment) -> set[str]:
    keys: set[str] = set()
    for program, frozen in _versions(experiment):
        if version := version_of(ledger.workspace, {"frozen": frozen}):
            keys |= runs_of_other_files(ledger, Contents(version), version.code, name_of(program))
    return keys


def _versions(experiment: Experiment) -> Iterable[tuple[str, str]]:
    every = (experiment.config | point["settings"] for point in experiment.points)
    return {(values["program"], values["frozen"]) for values in every if values.get("frozen")}

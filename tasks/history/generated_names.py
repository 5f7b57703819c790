"""Keep a command without a name from judging an earlier experiment anew.

A generated name follows from the runs alone. Two commands can share it, and differ in their results.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.folders.workspace import Workspace
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.runs.plan import Point, plan_runs


def named_apart(config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
    """Give an unnamed experiment a name of its own if its usual one has other checks or costs."""
    workspace = Workspace(config.workspace.expanduser().absolute())
    if config.experiment.name is not None or not workspace.has_ledger:
        return config
    usual, own = generated_names(config, plan_runs(config, points).key)
    with opened(workspace.folder) as (_, ledger):
        other, has_own = ledger.experiment(usual), ledger.has_experiment(own)
    is_taken = other is not None and _judgement(readable_config(other)) != _judgement(config)
    if not (is_taken or has_own):
        return config
    return config.model_copy(
        update={"experiment": config.experiment.model_copy(update={"name": own})}
    )


def generated_names(config: ExperimentConfig, key: str) -> tuple[str, str]:
    """Return the usual name of an experiment with this key, and the one of `named_apart`."""
    title = config.experiment.title
    return f"{title}-{key[:8]}", f"{title}-{content_hash([key, _judgement(config)])[:8]}"


def _judgement(config: ExperimentConfig) -> list[Any]:
    """Return the settings that change the states or numbers of stored runs."""
    checks = config.validation.expectations if config.validation.mode == "strict" else ()
    return [[each.model_dump(mode="json") for each in checks], dict(config.comparison.cost)]

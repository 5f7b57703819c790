"""Keep a command without a name from changing the results of an earlier experiment.

A generated name is the title and a hash of the runs, so a repeated command finds its experiment again.
But two commands can have the same runs and other results: other checks quarantine other runs, and
other costs give other numbers. Those settings are called the *judgement* here.

For example, a sweep is stored as `shop-3fa94c01`, and the user repeats it with a strict expectation.
Under the usual name, that could turn the finished experiment into a failed one. So `name_apart` gives
the second command a name whose hash covers the judgement too. Its runs are still reused. The usual name
cannot simply cover the judgement, because it must stay the name that earlier releases have given.
"""

from __future__ import annotations

from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.metrics import steering_outcomes
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.choice import planner_of
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.schema import dump_for_key
from quorumlab.sim_core.system.folders.workspace import Workspace


def name_apart(config: ExperimentConfig, plan: Plan) -> str | None:
    """Return another name for an unnamed experiment if its usual one has other checks or goals."""
    workspace = Workspace(config.workspace.expanduser().absolute())
    if config.experiment.name is not None or not workspace.has_ledger:
        return None
    usual, own = generated_names(config, plan.key)
    with opened(workspace.folder) as (_, ledger):
        other = ledger.experiment(usual)
        has_own = ledger.has_experiment(own)
    is_taken = other is not None and _judgement(readable_config(other)) != _judgement(config)
    return own if is_taken or has_own else None


def with_name(config: ExperimentConfig, name: str | None) -> ExperimentConfig:
    """Return a configuration with another name of its experiment."""
    section = config.experiment.model_copy(update={"name": name})
    return config.model_copy(update={"experiment": section})


def generated_names(config: ExperimentConfig, key: str) -> tuple[str, str]:
    """Return the usual name of an experiment with this key, and the one of `name_apart`."""
    title = config.experiment.title
    key = planner_of(config).name_key(key)
    return f"{title}-{key[:8]}", f"{title}-{content_hash([key, _judgement(config)])[:8]}"


def _judgement(config: ExperimentConfig) -> list[Any]:
    """Return the settings that change the states or numbers of stored runs, or the points chosen."""
    checks = config.validation.expectations if config.validation.mode == "strict" else ()
    found: list[Any] = [[dump_for_key(each) for each in checks], dict(config.comparison.cost)]
    if outcomes := steering_outcomes(config):
        found.append(outcomes)
    return [*found, *planner_of(config).beyond_key()]

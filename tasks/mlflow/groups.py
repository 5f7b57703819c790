"""Where an experiment is in MLflow. We say *group* for what MLflow calls an experiment.

The built-in model's runs without a study are in the group `experiment`. That name stays as released,
because users' scripts search by it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import quote

from quorumlab.sim_core.compat.keys import FIRST_MODEL
from quorumlab.sim_core.config.experiment import CallersPlace, TrackingConfig
from quorumlab.sim_core.errors import ConfigurationError, ServiceUnavailable
from quorumlab.sim_core.ledger.keep_old import FORMER_NAME
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.system.folders.workspace_identity import MARK
from quorumlab.sim_core.text.messages import shortened, shown
from quorumlab.tasks.mlflow.additions import NAME
from quorumlab.tasks.mlflow.client import find_experiment, mlflow_client, search_runs
from quorumlab.tasks.mlflow.completion import KINDS
from quorumlab.tasks.mlflow.owner import BEGAN, EXPERIMENT, KIND, Owner

if TYPE_CHECKING:
    from mlflow import MlflowClient

SUPERSEDED = "superseded"
"""The kind of a run that is out of date, and stays for what a user added to it."""
UNTITLED = "experiment"
"""The group of the built-in model, and in quorumlab 0.1 of all experiments without a study."""
ONLY_TRAINING = "workflowType=machine_learning"
"""Without it MLflow's menu is the one for language models."""
MAX_COMPARED = 30
"""Points that a link shows side by side."""


def expect_callers_place(tracking: TrackingConfig, workspace: Path) -> None:
    """Check the run or experiment that the caller has chosen. If MLflow is away, publishing says so.

    Raises:
        ConfigurationError: it does not exist, or is deleted.
    """
    caller = tracking.caller or CallersPlace()
    if caller == CallersPlace():
        return
    with suppress(ServiceUnavailable), mlflow_client(tracking, workspace) as client:
        from mlflow.exceptions import MlflowException

        try:
            number = _callers_id(client, tracking)
            name = caller.experiment_name
            found = client.get_experiment(number) if number else client.get_experiment_by_name(name)
        except MlflowException as error:
            if error.error_code not in ("RESOURCE_DOES_NOT_EXIST", "INVALID_PARAMETER_VALUE"):
                raise
            raise ConfigurationError(
                f"tracking=mlflow_caller: {shortened(error.message, 200)}",
                advice="Correct MLFLOW_RUN_ID or MLFLOW_EXPERIMENT_ID, or remove it",
            ) from error
        if found is not None and found.lifecycle_stage != "active":
            raise ConfigurationError(
                f"tracking=mlflow_caller: MLflow's experiment {shown(found.name)} is deleted",
                advice="Restore it with `mlflow experiments restore`, or choose another",
            )


def provide_group(client: MlflowClient, tracking: TrackingConfig, owner: Owner) -> str:
    """Return the id of the group that gets an experiment's runs. Create it if necessary."""
    if (number := _callers_id(client, tracking)) is not None:
        return number
    return find_experiment(client, _name_in(client, tracking, owner), owner.workspace)


def existing_group(client: MlflowClient, tracking: TrackingConfig, owner: Owner) -> str | None:
    """Return the id of the group that has an experiment's runs, unless it is gone."""
    found = client.get_experiment_by_name(_name_in(client, tracking, owner))
    if (number := _callers_id(client, tracking)) is not None:
        found = client.get_experiment(number)
    return str(found.experiment_id) if found and found.lifecycle_stage == "active" else None


def _callers_id(client: MlflowClient, tracking: TrackingConfig) -> str | None:
    """Return the group of the caller's run, or else the one that the caller has chosen by its id."""
    caller = tracking.caller or CallersPlace()
    if caller.run_id:
        return str(client.get_run(caller.run_id).info.experiment_id)
    return caller.experiment_id or None


def _name_in(client: MlflowClient, tracking: TrackingConfig, owner: Owner) -> str:
    caller = tracking.caller or CallersPlace()
    return caller.experiment_name or group_of(client, owner.experiment, owner)


def group_of(client: MlflowClient, experiment: Experiment, owner: Owner | None = None) -> str:
    """Return the name of an experiment's group: where it is already, else its study or model.

    With an `owner`, runs that others have published under the same name do not count.
    """
    title, *others = group_names(experiment)
    for other in others:
        found = client.get_experiment_by_name(other)
        runs = (
            search_runs(client, found.experiment_id, EXPERIMENT, experiment.name) if found else []
        )
        if runs and (owner is None or owner.select(runs)):
            return other
    return title


def group_names(experiment: Experiment) -> list[str]:
    """Return the name of an experiment's group, and any that an earlier release has given it."""
    config = experiment.config
    title = config.get("experiment", {}).get("title", UNTITLED)
    prefix = config.get("tracking", {}).get("prefix", "")
    if title != UNTITLED or config["model"] == FIRST_MODEL:
        return [prefix + title]
    name = Provenance.of(stored_model(config["model"])).source_of(None, config).short_name
    title = re.sub(r"[^\w-]+", "-", name).strip("-")[:64] or UNTITLED
    return [prefix + title, prefix + UNTITLED]


def follow_renames(
    client: MlflowClient,
    ledger: Ledger,
    name: str,
    owner: Owner | None = None,
    groups: Sequence[str] = (),
) -> None:
    """Give the runs of experiments that were kept under a dated name that name in MLflow too.

    `owner` is that of any experiment of the workspace. Without it, MLflow is taken to be shared.
    The runs are looked for in their usual group, and in further `groups`.
    """
    everyone = sorted(ledger.experiments(), key=lambda each: each.created_at)
    for kept in everyone:
        former = kept.environment.get(FORMER_NAME)
        began = repr(kept.created_at)
        if former is None or name not in (former, kept.name):
            continue
        keeper = replace(owner, experiment=kept) if owner else Owner(ledger, kept, ledger.workspace)
        named = filter(None, map(client.get_experiment_by_name, group_names(kept)))
        for group in dict.fromkeys([*(each.experiment_id for each in named), *groups]):
            runs = keeper.select(search_runs(client, group, EXPERIMENT, former))
            keeper.claim(client, runs)
            for run in runs:
                if run.data.tags.get(BEGAN, began) == began:  # runs of 0.1 belong to the oldest
                    is_whole = run.data.tags.get(KIND) in ("experiment", KINDS["experiment"])
                    if run.info.run_name == former and is_whole:
                        client.set_tag(run.info.run_id, NAME, kept.name)
                    client.set_tag(run.info.run_id, EXPERIMENT, kept.name)


def comparison_page(group: str, runs: Sequence[str]) -> str:
    """Return the page that compares some runs, as the part of its address from `#` on."""
    ids, groups = (
        quote(json.dumps(each, separators=(",", ":")), "[],") for each in (runs, [group])
    )
    return f"#/compare-runs?runs={ids}&experiments={groups}&{ONLY_TRAINING}"


def runs_filter(name: str, mark: str | None) -> str:
    """Return MLflow's filter for the runs of an experiment that have a mark, or for all of its name.

    >>> runs_filter("a", "0f")
    "tags.`quorumlab.experiment` = 'a' AND tags.`quorumlab.workspace` = '0f'"
    """
    named = f"tags.`{EXPERIMENT}` = '{name}'"
    return f"{named} AND tags.`{MARK}` = '{mark}'" if mark else named

"""Where an experiment is in MLflow. What MLflow calls an experiment is a group of ours."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from quorumlab.sim_core.compat.keys import FIRST_MODEL
from quorumlab.sim_core.folders.workspace_identity import MARK
from quorumlab.sim_core.ledger.keep_old import FORMER_NAME
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.tasks.mlflow.additions import NAME, NOTE
from quorumlab.tasks.mlflow.client import search_runs
from quorumlab.tasks.mlflow.completion import KINDS
from quorumlab.tasks.mlflow.content import Content
from quorumlab.tasks.mlflow.owner import BEGAN, EXPERIMENT, KIND, Owner

if TYPE_CHECKING:
    from mlflow import MlflowClient

SUPERSEDED = "superseded"
"""The kind of a run that is out of date, and stays for what a user added to it."""
UNTITLED = "experiment"
"""The group of the built-in model, and in quorumlab 0.1 of all experiments without a study."""
VIEW = "mlflow.sharedViewState."
"""Prefix of the tags of an MLflow experiment that keep its saved views."""
DESCRIPTION, DESCRIPTION_PIXELS = "attributes.`Description`", 420
FEWEST_LETTERS = 10
LETTER_PIXELS, MARGIN_PIXELS = 7, 50
"""MLflow would cut each heading right after `parameters.`."""
LINK = "Points with their means: "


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
    client: MlflowClient, ledger: Ledger, name: str, owner: Owner | None = None
) -> None:
    """Give the runs of experiments that were kept under a dated name that name in MLflow too.

    `owner` is that of any experiment of the workspace. Without it, MLflow is taken to be shared.
    """
    everyone = sorted(ledger.experiments(), key=lambda each: each.created_at)
    for kept in everyone:
        former, began = kept.environment.get(FORMER_NAME), repr(kept.created_at)
        if former is None or name not in (former, kept.name):
            continue
        keeper = replace(owner, experiment=kept) if owner else Owner(ledger, kept, ledger.workspace)
        for group in filter(None, map(client.get_experiment_by_name, group_names(kept))):
            runs = keeper.select(search_runs(client, group.experiment_id, EXPERIMENT, former))
            keeper.claim(client, runs)
            for run in runs:
                if run.data.tags.get(BEGAN, began) == began:  # runs of 0.1 belong to the oldest
                    is_whole = run.data.tags.get(KIND) in ("experiment", KINDS["experiment"])
                    if run.info.run_name == former and is_whole:
                        client.set_tag(run.info.run_id, NAME, kept.name)
                    client.set_tag(run.info.run_id, EXPERIMENT, kept.name)


def save_view(
    client: MlflowClient,
    group: str,
    name: str,
    points: Sequence[Content],
    shown: Sequence[str],
    owner: Owner | None = None,
) -> None:
    """Save a view of MLflow's list of runs, which shows no metrics by default, and link to it.

    Its columns are the main metrics and the parameters that differ and that all points have.
    The link is in the description of the group, unless a user has written in it.
    With an `owner`, it lists only the runs of that owner, and replaces no view of another.
    """
    params = set.intersection(*(set(point.params) for point in points))
    differing = [key for key in sorted(params) if len({p.params[key] for p in points}) > 1]
    differing.sort(key=lambda key: not key.startswith("parameters."))
    columns = [*(f"metrics.`{key}`" for key in shown), *(f"params.`{key}`" for key in differing)]
    if any(point.has_errors for point in points):
        columns.append(DESCRIPTION)
    widths = {
        column: LETTER_PIXELS * max(FEWEST_LETTERS, len(column.split("`")[1])) + MARGIN_PIXELS
        for column in columns
    }
    wholes = (f"tags.`{KIND}` != '{kind}'" for kind in ("experiment", KINDS["experiment"]))
    state = {
        "selectedColumns": columns,
        "columnOrder": columns,
        "columnWidths": widths | {DESCRIPTION: DESCRIPTION_PIXELS},
        "searchFilter": " AND ".join([runs_filter(name, owner.mark if owner else None), *wholes]),
        "orderByAsc": True,
    }
    title = _view_name(client, group, owner) if owner else name
    view = {"name": title, "createdAt": points[0].start_ms, "state": json.dumps(state)}
    client.set_experiment_tag(group, f"{VIEW}{title}", json.dumps(view))
    tags = client.get_experiment(group).tags
    links = [_link(group, key.removeprefix(VIEW)) for key in tags if key.startswith(VIEW)]
    if tags.get(NOTE, "") in ("", *links):
        client.set_experiment_tag(group, NOTE, _link(group, title))


def runs_filter(name: str, mark: str | None) -> str:
    """Return MLflow's filter for the runs of an experiment that have a mark, or for all of its name.

    >>> runs_filter("a", "0f")
    "tags.`quorumlab.experiment` = 'a' AND tags.`quorumlab.workspace` = '0f'"
    """
    named = f"tags.`{EXPERIMENT}` = '{name}'"
    return f"{named} AND tags.`{MARK}` = '{mark}'" if mark else named


def saved_view(tags: Mapping[str, str], name: str, mark: str) -> str | None:
    """Return the name of the view that lists the runs with a mark, given the tags of their group."""
    wanted = runs_filter(name, mark)
    titles = (f"{name}-{mark}", name)
    return next((title for title in titles if wanted in tags.get(f"{VIEW}{title}", "")), None)


def _view_name(client: MlflowClient, group: str, owner: Owner) -> str:
    """Return the experiment's name, with its mark if a view of that name may be another's."""
    name, tags = owner.experiment.name, client.get_experiment(group).tags
    if saved := saved_view(tags, name, owner.mark):
        return saved
    runs = search_runs(client, group, EXPERIMENT, name) if f"{VIEW}{name}" in tags else []
    return name if len(owner.select(runs)) == len(runs) else f"{name}-{owner.mark}"


def delete_view(client: MlflowClient, group: str, name: str, owner: Owner | None = None) -> None:
    """Delete an experiment's view, and the link to it. With an `owner`, those of others stay."""
    title = _view_name(client, group, owner) if owner else name
    for key, value in client.get_experiment(group).tags.items():
        if key == f"{VIEW}{title}" or value == _link(group, title):
            client.delete_experiment_tag(group, key)


def _link(group: str, name: str) -> str:
    page = f"#/experiments/{group}/runs?workflowType=machine_learning&viewStateShareKey={name}"
    return f"{LINK}[{name}]({page}). Others are under *Views* there."

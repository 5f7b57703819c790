"""Delete an experiment's saved view when its MLflow runs are deleted.

Releases up to 0.5.0 created these views.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from quorumlab.sim_core.system.folders.workspace_identity import MARK
from quorumlab.tasks.mlflow.additions import NOTE
from quorumlab.tasks.mlflow.groups import runs_filter
from quorumlab.tasks.mlflow.owner import Owner

if TYPE_CHECKING:
    from mlflow import MlflowClient

VIEW = "mlflow.sharedViewState."
"""Prefix of the tags in which an MLflow experiment stores its saved views."""
LINK = "Points with their means: [{0}](#/experiments/{1}/runs?workflowType=machine_learning&viewStateShareKey={0}). Others are under *Views* there."


def delete_view(client: MlflowClient, group: str, owner: Owner, *, is_name_shared: bool) -> None:
    """Delete the saved view of an experiment, and the link to the view.

    Args:
        client: The MLflow client.
        group: The ID of the MLflow experiment.
        owner: The experiment whose view is deleted.
        is_name_shared: Whether another workspace has runs under the same experiment name. If so, a
            view that does not identify its workspace is kept.
    """
    name = owner.experiment.name
    tags = client.get_experiment(group).tags
    for title in (name, f"{name}-{owner.mark}"):
        view = tags.get(f"{VIEW}{title}", "")
        is_unmarked = bool(view) and MARK not in view
        if runs_filter(name, owner.mark) in view or (is_unmarked and not is_name_shared):
            client.delete_experiment_tag(group, f"{VIEW}{title}")
            if tags.get(NOTE) == LINK.format(title, group):
                client.delete_experiment_tag(group, NOTE)

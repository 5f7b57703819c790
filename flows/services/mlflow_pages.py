"""Links to the pages of an experiment in MLflow."""

from __future__ import annotations

import json
import os
from pathlib import Path
from urllib.parse import quote

from quorumlab.flows.services.processes import MLFLOW, address_of
from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.tasks.mlflow.groups import runs_filter, saved_view
from quorumlab.tasks.mlflow.owner import Owner

ALL_POINTS = "All points in MLflow"
MAX_COMPARED = 30
"""Points that MLflow shows side by side."""
ANSWER_SECONDS = 5.0
ONLY_TRAINING = "workflowType=machine_learning"
"""Without it MLflow's menu is the one for language models."""


def mlflow_links(name: str, workspace: Path) -> dict[str, str]:
    """Return the pages of an experiment by title; none without an MLflow server.

    The server comes from MLFLOW_TRACKING_URI or `quorumlab up`. Set MLFLOW_UI_URL if browsers reach
    it at another address.

    Raises:
        ServiceUnavailable: the server does not answer.
    """
    named = os.environ.get("MLFLOW_TRACKING_URI", "")
    server = named if named.startswith("http") else address_of(workspace, MLFLOW)
    if server is None:
        return {}
    import httpx

    with opened(workspace) as (place, ledger):
        if (experiment := ledger.experiment(name)) is None:
            return {}
        mark = Owner(ledger, experiment, place.folder).mark
    wanted = runs_filter(name, mark)
    try:
        with httpx.Client(base_url=f"{server}/api/2.0/mlflow/", timeout=ANSWER_SECONDS) as http:
            found = http.post("experiments/search", json={"max_results": 1_000}).raise_for_status()
            question = {
                "experiment_ids": [each["experiment_id"] for each in found.json()["experiments"]],
                "filter": f"{wanted} AND tags.`quorumlab.kind` = 'point'",
                "order_by": ["attributes.start_time"],
                "max_results": MAX_COMPARED,
            }
            answer = http.post("runs/search", json=question).raise_for_status()
    except httpx.HTTPError as error:
        raise ServiceUnavailable(f"MLflow does not answer: {without_logins(str(error))}") from error
    points = [run["info"] for run in answer.json().get("runs", [])]
    if not points:
        return {}
    number = points[0]["experiment_id"]
    (group,) = (each for each in found.json()["experiments"] if each["experiment_id"] == number)
    view = saved_view({tag["key"]: tag["value"] for tag in group.get("tags", [])}, name, mark)
    ids = quote(json.dumps([point["run_id"] for point in points]))
    public = httpx.URL(os.environ.get("MLFLOW_UI_URL", server)).copy_with(userinfo=b"")
    page = f"{str(public).rstrip('/')}/#"
    return {
        ALL_POINTS: f"{page}/experiments/{number}/runs?{ONLY_TRAINING}&viewStateShareKey={view or name}",
        "Points side by side in MLflow": (
            f"{page}/compare-runs?runs={ids}&experiments={quote(json.dumps([number]))}&{ONLY_TRAINING}"
        ),
    }

"""Links to the pages of an experiment in MLflow."""

from __future__ import annotations

import json
import os
from pathlib import Path
from urllib.parse import quote, urlsplit

from quorumlab.flows.services.processes import MLFLOW, address_of
from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.tasks.mlflow.client import tracking_address
from quorumlab.tasks.mlflow.groups import group_names, runs_filter, saved_view
from quorumlab.tasks.mlflow.owner import Owner
from quorumlab.tasks.session import Session

ALL_POINTS = "All points in MLflow"
MAX_COMPARED = 30
"""Points that MLflow shows side by side."""
ANSWER_SECONDS, LINK_SECONDS = 5.0, 1.0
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
    page = _pages_of(server)
    return {
        ALL_POINTS: f"{page}/experiments/{number}/runs?{ONLY_TRAINING}&viewStateShareKey={view or name}",
        "Points side by side in MLflow": (
            f"{page}/compare-runs?runs={ids}&experiments={quote(json.dumps([number]))}&{ONLY_TRAINING}"
        ),
    }


def live_link(session: Session) -> str | None:
    """Return the page on which an experiment's runs will appear; None without a server.

    The first experiment of a study or a model has no page yet, and gets the list that will lead to it.
    """
    tracking, workspace = session.config.tracking, session.workspace.folder
    if tracking.kind == "off":
        return None
    is_local = tracking.kind == "mlflow_local"
    server = address_of(workspace, MLFLOW) if is_local else tracking_address(tracking, workspace)
    if not server or not server.startswith("http"):
        return None
    import httpx

    title, page = group_names(session.experiment())[0], _pages_of(server)
    address = f"{server.rstrip('/')}/api/2.0/mlflow/experiments/get-by-name"
    try:
        found = httpx.get(address, params={"experiment_name": title}, timeout=LINK_SECONDS)
        number = int(found.raise_for_status().json()["experiment"]["experiment_id"])
    except (httpx.HTTPError, ValueError, KeyError):  # publishing says so if the server is away
        return f"{page}/experiments?{ONLY_TRAINING}&experimentSearchFilter={quote(title)}"
    wanted = quote(runs_filter(session.name, None))
    return f"{page}/experiments/{number}/runs?{ONLY_TRAINING}&searchFilter={wanted}"


def _pages_of(server: str) -> str:
    public = urlsplit(os.environ.get("MLFLOW_UI_URL", server))
    return public._replace(netloc=public.netloc.rpartition("@")[2]).geturl().rstrip("/") + "/#"

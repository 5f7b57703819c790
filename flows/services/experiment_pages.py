"""Links to an experiment in the dashboard and in Prefect. `mlflow_pages.py` has those to MLflow."""

from __future__ import annotations

import os
from pathlib import Path
from urllib.parse import urlencode

from quorumlab.tasks.services.service_processes import DASHBOARD, PREFECT, address_of
from quorumlab.tasks.session import IN_PREFECT, REPORT


def prefect_pages(workspace: Path) -> str | None:
    """Return the address of Prefect's pages for a workspace, or None if they are not known to run."""
    address = os.environ.get("PREFECT_UI_URL") or address_of(workspace, PREFECT)
    return address and address.rstrip("/").removesuffix("/api")


def experiment_pages(name: str, workspace: Path) -> dict[str, str]:
    """Return the URLs of an experiment by title, for the services that run.

    Each command that works on the experiment has a flow run of its own. So the link to Prefect is a search
    for the experiment's name, which stays valid.
    """
    pages = {}
    if dashboard := address_of(workspace, DASHBOARD):
        pages[REPORT] = f"{dashboard}/live?{urlencode({'experiment': name})}"
    if prefect := prefect_pages(workspace):
        pages[IN_PREFECT] = f"{prefect}/runs?{urlencode({'flow-run-search': name})}"
    return pages

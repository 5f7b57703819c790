"""Look for the names that the manual teaches in MLflow and Prefect.

They are in `services.yaml`, by scene. A test that has run a scene's experiment asks here what
is lost. Further tags, metrics, files, tasks and artifacts are welcome. Further runs in a search are
not, since they would be new rows in a user's table.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, Any

import httpx
import yaml

if TYPE_CHECKING:
    from mlflow import MlflowClient
    from mlflow.entities import Run

RECORD = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text())
POOL = "quorumlab"
TASKS_SECONDS = 30
"""Prefect's server records task runs in the background."""
Post = Callable[[str, Any], httpx.Response]
"""Sends JSON to a path of Prefect's API."""


def lost_in_mlflow(client: MlflowClient, scene: str) -> list[str]:
    """Return what the searches of a scene no longer give.

    A search has an `experiment` and a `filter`, and may be among the `deleted` runs. It must give
    exactly the `runs`, which are sorted names or patterns, with the `parents` in the same order. Each
    run must have the `tags`, `params`, `metrics` and `files`.
    """
    return [
        f"{search['experiment']}, {search['filter']}: {problem}"
        for search in RECORD["mlflow"][scene]
        for problem in _lost_in_search(client, search)
    ]


def lost_in_flow_run(post: Post, flow_run_id: str, scene: str) -> list[str]:
    """Return what a flow run lacks of its `flow`, `name`, `labels`, `tasks` and `artifacts`."""
    end = time.monotonic() + TASKS_SECONDS
    while True:
        found = _names_of_flow_run(post, flow_run_id)
        lost = list(_missing(RECORD["flow runs"][scene], found))
        if not any(each.endswith("the tasks") for each in lost) or time.monotonic() > end:
            return lost
        time.sleep(0.5)


def lost_in_deployments(post: Post, scene: str) -> list[str]:
    """Return each FLOW/DEPLOYMENT that the work pool lacks, or its `entrypoint` or `fields`."""
    flows = {flow["id"]: flow["name"] for flow in _read(post, "flows")}
    today = {
        f"{flows[each['flow_id']]}/{each['name']}": {
            "entrypoint": [each["entrypoint"]],
            "fields": each["parameter_openapi_schema"].get("properties", {}),
        }
        for each in _read(post, "deployments", work_pools={"name": {"any_": [POOL]}})
    }
    return [
        f"{name}: {problem}"
        for name, names in RECORD["deployments"][scene].items()
        for problem in (_missing(names, today[name]) if name in today else ["no such deployment"])
    ]


def _missing(wanted: dict[str, Any], found: dict[str, Iterable[str]]) -> Iterator[str]:
    for kind, names in wanted.items():
        for name in [names] if isinstance(names, str) else names:
            if name not in found[kind]:
                yield f"{name} is not among the {kind}"


def _lost_in_search(client: MlflowClient, search: dict[str, Any]) -> Iterator[str]:
    from mlflow.entities import ViewType  # slow, and tests of Prefect do not need it

    wanted = dict(search)
    if (experiment := client.get_experiment_by_name(wanted.pop("experiment"))) is None:
        yield "no such experiment"
        return
    among = ViewType.DELETED_ONLY if wanted.pop("deleted", False) else ViewType.ACTIVE_ONLY
    runs = client.search_runs([experiment.experiment_id], wanted.pop("filter"), among)
    runs = sorted(runs, key=lambda run: run.info.run_name)
    names, patterns = [run.info.run_name for run in runs], wanted.pop("runs")
    if len(names) != len(patterns) or not all(map(fnmatchcase, names, patterns, strict=True)):
        yield f"the runs are {names}, not {patterns}"
    if parents := wanted.pop("parents", None):
        found = [client.get_parent_run(run.info.run_id) for run in runs]
        if (above := [run and run.info.run_name for run in found]) != parents:
            yield f"the parents are {above}, not {parents}"
    for run in runs:
        for problem in _missing(wanted, _names_of_run(client, run, with_files="files" in wanted)):
            yield f"{problem} of {run.info.run_name}"


def _names_of_run(client: MlflowClient, run: Run, *, with_files: bool) -> dict[str, Iterable[str]]:
    files = client.list_artifacts(run.info.run_id) if with_files else []
    return {
        "tags": run.data.tags,
        "params": run.data.params,
        "metrics": run.data.metrics,
        "files": [file.path for file in files],
    }


def _names_of_flow_run(post: Post, flow_run_id: str) -> dict[str, Iterable[str]]:
    own = {"flow_runs": {"id": {"any_": [flow_run_id]}}}
    (run,) = _read(post, "flow_runs", **own)
    return {
        "flow": [flow["name"] for flow in _read(post, "flows", **own)],
        "name": [run["name"]],
        "labels": run["labels"],
        "tasks": [task["name"] for task in _read(post, "task_runs", **own)],
        "artifacts": [artifact["key"] for artifact in _read(post, "artifacts", **own)],
    }


def _read(post: Post, what: str, **question: Any) -> list[dict[str, Any]]:
    return post(f"{what}/filter", question).raise_for_status().json()

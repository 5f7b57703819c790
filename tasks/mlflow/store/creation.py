"""Create runs in MLflow, using three write requests for each run."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

from quorumlab.sim_core.system.machine.fault_points import fault_point

if TYPE_CHECKING:  # importing it takes seconds
    from mlflow import MlflowClient
    from mlflow.entities import Run, RunInfo

LACKS_FILES = "quorumlab.lacks_files"
OWN_RUN = "&run_uuid=RUN"
"""Placeholder at the end of a link to one of the run's files, until the run's ID is known."""


class NewRun(NamedTuple):
    """All data to write to an MLflow run, except for a folder of files."""

    group: str
    name: str
    tags: dict[str, str]
    params: Mapping[str, str]
    metrics: Sequence[tuple[str, float, int, int]]
    """Key, value, milliseconds since 1970, step."""
    texts: Mapping[str, str]
    start_ms: int
    end_ms: int
    is_finished: bool
    existing: RunInfo | None = None
    """An existing live run to write to, instead of creating a run."""


def create_run(client: MlflowClient, new: NewRun, upload: Callable[[RunInfo], bool]) -> str:
    """Create an MLflow run, or complete a live run, and return its ID.

    Args:
        client: The MLflow client.
        new: The data to write.
        upload: Uploads the run's files, and returns whether it succeeded.
    """
    from mlflow.entities import Metric, Param, RunTag

    if (info := new.existing) is None:
        info = client.create_run(new.group, new.start_ms, tags=new.tags, run_name=new.name).info
    else:
        # Set the tags first, so that a run with partial results is never mistaken for a live run.
        client.log_batch(info.run_id, tags=[RunTag(*tag) for tag in new.tags.items()])
    fault_point("publish.created")
    run = str(info.run_id)
    # Upload before logging, because MLflow reads all values of a run to find its folder.
    has_files = upload(info)
    metrics = [Metric(*value) for value in new.metrics]
    links = [
        RunTag(k, v.replace(OWN_RUN, f"&run_uuid={run}"))
        for k, v in new.tags.items()
        if OWN_RUN in v
    ]
    client.log_batch(run, metrics, [Param(*param) for param in new.params.items()], links)
    fault_point("publish.logged")
    if not has_files:
        client.set_tag(run, LACKS_FILES, "true")
    client.set_terminated(run, "FINISHED" if new.is_finished else "FAILED", new.end_ms)
    return run


def end_run(client: MlflowClient, run: Run) -> None:
    """Set a run's status to KILLED if it is still RUNNING.

    Call this only if no process is still writing to the run.
    """
    if run.info.status == "RUNNING":
        client.set_terminated(run.info.run_id, "KILLED", None)


def add_texts(client: MlflowClient, texts: Mapping[str, str], run: RunInfo) -> None:
    """Add small text files to a run.

    Local files are written directly, because MLflow would first read all the run's values to find
    its folder.
    """
    folder = local_folder(run)
    for name, text in texts.items():
        if folder is None:
            client.log_text(run.run_id, text, name)
        else:
            folder.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(text.encode())


def local_folder(run: RunInfo) -> Path | None:
    """Return the folder of a run's artifacts, or None if they are not stored on this machine."""
    from urllib.request import url2pathname  # slow. On Windows, it removes the slash before a drive

    address = run.artifact_uri
    return Path(url2pathname(urlsplit(address).path)) if address.startswith("file:///") else None

"""Create runs in MLflow, with three writes each."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import unquote, urlsplit

from quorumlab.sim_core.system.machine.fault_points import fault_point

if TYPE_CHECKING:  # importing it takes seconds
    from mlflow import MlflowClient
    from mlflow.entities import Run, RunInfo

LACKS_FILES = "quorumlab.lacks_files"
OWN_RUN = "&run_uuid=RUN"
"""In a tag, this ends the address of a file of the same run, whose id is not known before."""


class NewRun(NamedTuple):
    """All that is written to a run, except a folder of files."""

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
    """A live run to write it to."""


def create_run(client: MlflowClient, new: NewRun, upload: Callable[[RunInfo], bool]) -> str:
    """Create a run and return its id. `upload` adds its files, and says whether it could."""
    from mlflow.entities import Metric, Param, RunTag

    if (info := new.existing) is None:
        info = client.create_run(new.group, new.start_ms, tags=new.tags, run_name=new.name).info
    else:  # first, so that a run with a part of its results is never taken for a live one
        client.log_batch(info.run_id, tags=[RunTag(*tag) for tag in new.tags.items()])
    fault_point("publish.created")
    run = str(info.run_id)
    has_files = upload(info)  # now, because MLflow reads all values of a run to find its folder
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
    """End a run that nothing writes to any more, if it is still RUNNING."""
    if run.info.status == "RUNNING":
        client.set_terminated(run.info.run_id, "KILLED", None)


def add_texts(client: MlflowClient, texts: Mapping[str, str], run: RunInfo) -> None:
    """Add small files to a run. MLflow would first read all the run's values, to find its folder."""
    folder = local_folder(run)
    for name, text in texts.items():
        if folder is None:
            client.log_text(run.run_id, text, name)
        else:
            folder.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(text.encode())


def local_folder(run: RunInfo) -> Path | None:
    """Return the folder of a run's files, if its address is that of a file on this machine."""
    address = run.artifact_uri
    return Path(unquote(urlsplit(address).path)) if address.startswith("file:///") else None

"""Create runs in MLflow: in the driver, or in a process that does so for the driver.

python -P -m quorumlab.tasks.mlflow_creation DESCRIPTOR NICE
"""

from __future__ import annotations

import gc
import importlib
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import unquote, urlsplit

from quorumlab.sim_core.fault_points import fault_point
from quorumlab.tasks.execution.serving import serve
from quorumlab.tasks.mlflow_connections import register_plugin

if TYPE_CHECKING:  # importing them takes seconds
    from mlflow import MlflowClient
    from mlflow.entities import Run

LACKS_FILES = "quorumlab.lacks_files"


class NewRun(NamedTuple):
    """All that is written to a run."""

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


def create_run(client: MlflowClient, new: NewRun, upload: Callable[[Run], bool]) -> str:
    """Create a run and return its id. `upload` adds its files, and says whether it could."""
    from mlflow.entities import Metric, Param

    created = client.create_run(new.group, new.start_ms, tags=new.tags, run_name=new.name)
    run = str(created.info.run_id)
    fault_point("publish.created")
    metrics = [Metric(*value) for value in new.metrics]
    client.log_batch(run, metrics, [Param(*param) for param in new.params.items()])
    fault_point("publish.logged")
    if not upload(created):
        client.set_tag(run, LACKS_FILES, "true")
    client.set_terminated(run, "FINISHED" if new.is_finished else "FAILED", new.end_ms)
    return run


def add_texts(client: MlflowClient, own: Path, texts: Mapping[str, str], run: Run) -> bool:
    """Add small files to a run, and return True. `own` is the workspace's folder of artifacts."""
    folder = files_in(own, run)
    for name, text in texts.items():
        if folder is None:
            client.log_text(run.info.run_id, text, name)
        else:  # MLflow would read the whole run again, only to find this folder
            folder.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(text.encode())
    return True


def files_in(own: Path, run: Run) -> Path | None:
    """Return the folder of a run's files, if it is in the workspace's folder of artifacts."""
    address = urlsplit(run.info.artifact_uri)
    files = Path(unquote(address.path))
    return files if address.scheme in ("file", "") and files.is_relative_to(own) else None


@cache
def _client(address: str) -> MlflowClient:
    from mlflow import MlflowClient

    register_plugin()
    return MlflowClient(tracking_uri=address)


def answer(requests: Iterable[tuple[str, Path, NewRun]]) -> Iterator[str]:
    """Yield the id of the run of each request: MLflow's address, its own artifacts, the run."""
    for address, own, new in requests:
        client = _client(address)
        yield create_run(client, new, partial(add_texts, client, own, new.texts))


if __name__ == "__main__":
    gc.set_threshold(100_000, 20, 20)  # as in the driver
    os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
    importlib.import_module("mlflow.store.tracking.sqlalchemy_store")  # before the first job
    serve(sys.argv[1:], answer)

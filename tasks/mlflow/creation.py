"""Create runs in MLflow. A second process can do so for part of a large experiment.

    python -P -m quorumlab.tasks.mlflow.creation ADDRESS

It reads a `NewRun` from each line of its input, and prints each id. So it ends when its reader does.
"""

from __future__ import annotations

import gc
import json
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from quorumlab.sim_core.machine.fault_points import fault_point
from quorumlab.tasks.mlflow.connections import register_plugin

if TYPE_CHECKING:  # importing it takes seconds
    from mlflow import MlflowClient
    from mlflow.entities import Run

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
    existing: str | None = None
    """The id of a live run to write it to."""


def create_run(client: MlflowClient, new: NewRun, upload: Callable[[str], bool]) -> str:
    """Create a run and return its id. `upload` adds the files to that id, and says whether it could."""
    from mlflow.entities import Metric, Param, RunTag

    if (run := new.existing) is None:
        created = client.create_run(new.group, new.start_ms, tags=new.tags, run_name=new.name)
        run = str(created.info.run_id)
    else:  # first, so that a run with a part of its results is never taken for a live one
        client.log_batch(run, tags=[RunTag(*tag) for tag in new.tags.items()])
    fault_point("publish.created")
    has_files = upload(run)  # now, because MLflow reads all values of a run to find its folder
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


def add_texts(client: MlflowClient, texts: Mapping[str, str], run: str) -> bool:
    """Add small files to a run, and return True."""
    for name, text in texts.items():
        client.log_text(run, text, name)
    return True


@contextmanager
def in_second_process(address: str, runs: Iterable[NewRun]) -> Iterator[Iterator[str]]:
    """Create runs during the block. Yield their ids, in order; each is waited for when it is asked for.

    Raises:
        OSError: the process does not start, or ends early.
    """
    with tempfile.TemporaryFile("w+") as jobs, tempfile.TemporaryFile("w+") as errors:
        jobs.writelines(json.dumps(new) + "\n" for new in runs)
        jobs.seek(0)
        command = [sys.executable, "-P", "-m", __name__, address]
        with subprocess.Popen(  # noqa: S603 - our own program
            command, stdin=jobs, stdout=subprocess.PIPE, stderr=errors, text=True
        ) as process:

            def ids() -> Iterator[str]:
                yield from map(str.strip, process.stdout or ())
                if code := process.wait():
                    errors.seek(0)
                    last = errors.read().strip().rpartition("\n")[2]
                    raise ChildProcessError(last or f"a process ended with exit code {code}")

            try:
                yield ids()
            finally:
                process.kill()


def main(address: str) -> None:
    """Create the runs of the standard input."""
    gc.set_threshold(100_000, 20, 20)  # as in the driver
    from mlflow import MlflowClient

    register_plugin()
    client = MlflowClient(tracking_uri=address)
    for line in sys.stdin:
        new = NewRun(*json.loads(line))
        print(create_run(client, new, partial(add_texts, client, new.texts)), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])

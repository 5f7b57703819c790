"""What users have added to an MLflow run of ours, and how it moves to the run that replaces it.

Users add tags, notes and files in MLflow, which does not record who wrote what. So each run has
hidden tags with a short hash of every tag, line of description, parameter, metric and file that
quorumlab has written to it. Whatever is not in this record is a user's.

For example, a user tags a point `reviewed=yes`, and then adds replicates. That tag is not in the
old run's record, so `copy_additions` sets it on the new run before the old one is deleted.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from textwrap import wrap
from typing import TYPE_CHECKING

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.tasks.mlflow.client import search_runs
from quorumlab.tasks.mlflow.creation import OWN_RUN
from quorumlab.tasks.mlflow.names import RESULT

if TYPE_CHECKING:
    from mlflow import MlflowClient
    from mlflow.entities import DatasetInput, Run

NOTE = "mlflow.note.content"
NAME = "mlflow.runName"
PARENT = "mlflow.parentRunId"
WRITTEN = "mlflow.quorumlab.written."
"""Prefix of the tags with the hashes. MLflow's pages hide tags that begin with `mlflow.`."""
SHOWN_BY = "mlflow.quorumlab.shown_by"
LIVE = "live/"
"""A run with this tag has shown the progress of a command, in the metrics with this prefix."""
NEVER_COPIED = ("quorumlab.", WRITTEN, SHOWN_BY, NOTE, PARENT)
MAX_TAG = 5_000
"""Characters that every version of MLflow's own server accepts. Azure ML accepts only 1,000."""
EARLIER = "*From the description of earlier results:*"


def _hash(*item: object) -> str:
    return content_hash(item)[:8]


def record_of(
    tags: Mapping[str, str], params: Iterable[str], metrics: Iterable[str], files: Mapping[str, int]
) -> dict[str, str]:
    """Return the tags that record what quorumlab writes to a run. Files are given with their size."""
    hashes = {
        *(_hash("tag", key, value) for key, value in tags.items()),
        *(_hash("line", line) for line in tags.get(NOTE, "").splitlines() if line),
        *(_hash("param", key) for key in params),
        *(_hash("metric", key) for key in metrics),
        *(_hash("file", path, size) for path, size in files.items()),
    }
    parts = wrap(" ".join(sorted(hashes)), MAX_TAG)
    return {f"{WRITTEN}{number}": part for number, part in enumerate(parts)}


@dataclass(frozen=True)
class Additions:
    """What users have added to a run."""

    run: Run
    tags: Mapping[str, str]
    note: str
    params: Mapping[str, str]
    metrics: Collection[str]
    files: Mapping[str, int]
    children: Collection[Run]
    datasets: list[DatasetInput]
    has_models: bool

    def __bool__(self) -> bool:
        linked = self.datasets, self.has_models, self.children
        return any((self.tags, self.note, self.params, self.metrics, self.files, *linked))


def additions_to(
    client: MlflowClient, run_id: str, successor: str | None, settings: Collection[str]
) -> Additions:
    """Return what users have added to a run. `settings` are the keys of quorumlab's parameters."""
    run = client.get_run(run_id)
    data = run.data
    files = dict(_files(client, run_id))
    written = _written(data.tags) or _written(_guess(client, run, files, successor, settings))

    def is_added(*item: object) -> bool:
        return _hash(*item) not in written

    lines = [line for line in _note_of(run).splitlines() if is_added("line", line)]
    tags = {key: value for key, value in data.tags.items() if not key.startswith(NEVER_COPIED)}
    return Additions(
        run=run,
        tags={key: value for key, value in tags.items() if is_added("tag", key, value)},
        note="\n".join(line for line in lines if line != EARLIER).strip(),
        params={key: value for key, value in data.params.items() if is_added("param", key)},
        metrics=[
            k for k in lasting_metrics(run) if is_added("metric", k) and not _is_result(run, k)
        ],
        files={path: size for path, size in files.items() if is_added("file", path, size)},
        children=search_runs(client, run.info.experiment_id, PARENT, run_id),
        datasets=run.inputs.dataset_inputs if run.inputs else [],
        has_models=bool(run.outputs and run.outputs.model_outputs),
    )


def _is_result(run: Run, key: str) -> bool:
    """Return whether a metric may be the first result of a live point, whose record lists no metrics."""
    return SHOWN_BY in run.data.tags and key.startswith(RESULT)


def lasting_metrics(run: Run) -> dict[str, float]:
    """Return the metrics of a run without those that have shown its progress."""
    was_live = SHOWN_BY in run.data.tags
    return {k: v for k, v in run.data.metrics.items() if not (was_live and k.startswith(LIVE))}


def has_room_for(run: Run, params: Mapping[str, str]) -> bool:
    """Return whether each parameter of a run is among these, or is a user's with another key."""
    written = _written(run.data.tags)
    return all(
        params[key] == value if key in params else _hash("param", key) not in written
        for key, value in run.data.params.items()
    )


def tags_to_update(run: Run, wanted: Mapping[str, str]) -> dict[str, str]:
    """Return the tags to set so that a run has the wanted ones, with a user's name and description."""
    present = run.data.tags
    written = _written(run.data.tags)
    tags = dict(wanted)
    if _hash("tag", NAME, present.get(NAME)) not in written:
        del tags[NAME]
    lines = (x for x in _note_of(run).splitlines() if _hash("line", x) not in written)
    if note := "\n".join(lines).strip():
        joined = f"{tags[NOTE]}\n\n{note}".strip()
        tags[NOTE] = joined if len(joined) <= MAX_TAG else note
    return {key: value for key, value in tags.items() if present.get(key) != value}


def _note_of(run: Run) -> str:
    """Return a run's description as it was before the run had its id."""
    return str(run.data.tags.get(NOTE, "")).replace(f"&run_uuid={run.info.run_id}", OWN_RUN)


def _written(tags: Mapping[str, str]) -> set[str]:
    return {item for key, part in tags.items() if key.startswith(WRITTEN) for item in part.split()}


def _guess(
    client: MlflowClient,
    run: Run,
    files: Mapping[str, int],
    successor: str | None,
    settings: Collection[str],
) -> dict[str, str]:
    """Return the record of a run of quorumlab 0.1, which wrote none. In doubt, it is a user's."""
    ours = dict(_files(client, successor)) if successor else {}
    metrics = [
        key
        for key in run.data.metrics
        if key.startswith(("steps/", "system/"))
        or client.get_metric_history(run.info.run_id, key)[0].timestamp < run.info.start_time
    ]
    tags = client.get_run(successor).data.tags if successor else {}
    return record_of(tags, settings, metrics, {path: files[path] for path in files if path in ours})


def _files(client: MlflowClient, run: str, folder: str | None = None) -> Iterator[tuple[str, int]]:
    for entry in client.list_artifacts(run, folder):
        if entry.is_dir:
            yield from _files(client, run, entry.path)
        else:
            yield entry.path, entry.file_size or 0


def copy_additions(client: MlflowClient, added: Additions, successor: str) -> bool:
    """Copy additions to a run; return whether all had room there. Repeating it doubles nothing."""
    from mlflow.entities import Param

    old = added.run
    new = client.get_run(successor).data
    for key, value in added.tags.items():
        client.set_tag(successor, key, value)
    params = [Param(key, value) for key, value in added.params.items() if key not in new.params]
    metrics = [key for key in added.metrics if _hash("metric", key) not in _written(new.tags)]
    values = [value for key in metrics for value in client.get_metric_history(old.info.run_id, key)]
    client.log_batch(successor, values, params)
    if added.datasets:
        client.log_inputs(successor, added.datasets)
    for child in added.children:
        client.set_tag(child.info.run_id, PARENT, successor)
    copied = (
        _copy_note(client, added.note, successor, new.tags.get(NOTE, "")),
        _copy_files(client, added, successor),
        len(metrics) == len(added.metrics),
        all(new.params.get(key, value) == value for key, value in added.params.items()),
        not added.has_models,  # a model names the run that logged it
    )
    return all(copied)


def _copy_note(client: MlflowClient, note: str, successor: str, present: str) -> bool:
    if not note or present.endswith(note):
        return True
    joined = f"{present}\n\n{EARLIER}\n\n{note}" if present else note
    if fits := len(joined) <= MAX_TAG:
        client.set_tag(successor, NOTE, joined)
    return fits


def _copy_files(client: MlflowClient, added: Additions, successor: str) -> bool:
    present = dict(_files(client, successor)) if added.files else {}
    for path in added.files.keys() - present.keys():
        with TemporaryFolder() as folder:
            file = client.download_artifacts(added.run.info.run_id, path, str(folder))
            client.log_artifact(successor, file, path.rpartition("/")[0] or None)
    return all(present.get(path, size) == size for path, size in added.files.items())

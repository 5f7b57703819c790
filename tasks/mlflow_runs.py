"""Publication of an experiment to MLflow: a run per point, and one for the experiment as a whole.

MLflow shows what the ledger says. A run is tagged with the hash of its content. One that is complete and
has the same hash stays; all others are created anew, and what they replace is deleted last. Publishing
again therefore completes whatever a kill has interrupted.
"""

from __future__ import annotations

import json
import math
import shutil
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import unquote, urlsplit

from quorumlab.sim_core.analysis.records import meanings_of, metric_names
from quorumlab.sim_core.analysis.results import (
    ExperimentResults,
    Interval,
    RunRecord,
    runs_frame,
)
from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import MlflowUndeleted
from quorumlab.sim_core.escaping import csv_text, for_markdown, mlflow_keys
from quorumlab.sim_core.fault_points import fault_point
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.metrics.names import COLUMNS
from quorumlab.sim_core.run_row import ENDED
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.tasks.mlflow_client import DATABASE, find_experiment, mlflow_client, optional_files
from quorumlab.tasks.monitoring.sampling import read_resources
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session

if TYPE_CHECKING:  # importing them takes seconds
    import pandas as pd
    from mlflow import MlflowClient
    from mlflow.entities import Run

MAX_ROWS = 100
"""Values of a curve, taken evenly: a point is one request then. All are in steps.parquet."""
MAX_POINTS = 1_000
"""Points with a run of their own, which takes up to 0.1 s. All are in the experiment's tables."""
MAX_SENTENCES = 20
BOUNDS = {"_ci_low": "ci_low", "_ci_high": "ci_high"}
"""Endings of the keys of an interval's bounds."""
CONTENT, EXPERIMENT = "quorumlab.content", "quorumlab.experiment"
VIEW = "mlflow.sharedViewState."
"""Prefix of the tags of an MLflow experiment that keep its saved views."""
NOTE, LINK = "mlflow.note.content", "Points with their means: "
Value = tuple[str, float, int, int]
"""Metric, value, milliseconds since 1970, step."""


@dataclass(frozen=True)
class Content:
    """Content of an MLflow run, except for curves and files."""

    name: str
    kind: str
    """`point` or `experiment`."""
    is_finished: bool
    params: Mapping[str, str]
    metrics: Mapping[str, float]
    made_of: Sequence[str | None]
    """Ledger heads of the replicates, or hashes of the points."""
    start_ms: int = 0
    """First claim of a run, as kept in the ledger: origin of timestamps."""
    note: str = ""

    @property
    def digest(self) -> str:
        """Hash by which a published run is found again."""
        return content_hash(asdict(replace(self, start_ms=0)))


def publish_experiment(session: Session, outcome: Outcome, *, renew: bool) -> dict[str, str]:
    """Publish an experiment, and return the MLflow run of each point by its label.

    `renew` says that the files of its folder have changed, which are artifacts of the experiment's own run.

    Raises:
        ConfigurationError: the address of the MLflow server is missing.
        ServiceUnavailable: MLflow does not answer, or refuses. Publish again to continue.
    """
    config, name, findings = session.config, outcome.name, outcome.findings
    points, common = describe_points(findings)
    whole = Content(
        name=name,
        kind="experiment",
        is_finished=all(record.state == "finished" for record in findings.records),
        params=common,
        metrics={},
        made_of=[point.digest for point in points],
        note=describe_experiment(outcome),
    )
    problems: list[str] = []
    with mlflow_client(config.tracking, config.workspace) as client:
        target = find_experiment(client, config.experiment.title, config.workspace)
        keys = metric_keys(findings)
        _save_view(client, target, name, points, [keys[m] for m in findings.main_metrics])
        found = _runs_of(client, target, name)
        ids = {r.data.tags[CONTENT]: r.info.run_id for r in found if r.info.status != "RUNNING"}
        if new := [point for point in points if point.digest not in ids]:
            runs = runs_frame(findings.records)
            finished = runs["run_id"][runs["state"] == "finished"]
            steps = findings.steps[findings.steps["run_id"].isin(finished)]
            replicates, curves = (dict(iter(table.groupby("label"))) for table in (runs, steps))
            for point in new:
                table = csv_text(replicates[point.name].to_dict("records"))
                own = [record for record in findings.records if record.label == point.name]
                values = mean_curves(curves.get(point.name, steps[:0]), own, point.start_ms)
                with (
                    _created(client, target, name, point, values) as created,
                    optional_files(client, config.tracking, created, problems),
                ):
                    client.log_text(created, table, "replicates.csv")
                ids[point.digest] = created
        if renew or whole.digest not in ids:
            with (
                _created(client, target, name, whole, system_metrics(session.folder)) as created,
                optional_files(client, config.tracking, created, problems),
            ):
                client.log_artifacts(created, str(session.folder))
            ids[whole.digest] = created
        kept = {ids[content.digest] for content in (*points, whole)}
        _delete(client, [old for old in found if old.info.run_id not in kept], config.workspace)
    if problems:
        session.warn(problems[0])
    return {point.name: ids[point.digest] for point in points}


def delete_published(tracking: TrackingConfig, title: str, name: str, workspace: Path) -> None:
    """Delete the MLflow runs of an experiment, which is in the MLflow experiment `title`.

    Raises:
        ConfigurationError: the address of the MLflow server is missing.
        ServiceUnavailable: MLflow does not answer, or refuses.
    """
    if tracking.kind == "mlflow_local" and not (workspace / DATABASE).exists():
        return
    with mlflow_client(tracking, workspace, MlflowUndeleted) as client:
        found = client.get_experiment_by_name(title)
        if found is not None:
            _delete(client, _runs_of(client, found.experiment_id, name), workspace)
            for key, value in found.tags.items():
                if key == f"{VIEW}{name}" or value.startswith(f"{LINK}[{name}]"):
                    client.delete_experiment_tag(found.experiment_id, key)


def _runs_of(client: MlflowClient, target: str, name: str) -> list[Run]:
    wanted = f"tags.`{EXPERIMENT}` = '{name}'"
    return list(client.search_runs([target], wanted, max_results=50_000))


@contextmanager
def _created(
    client: MlflowClient, target: str, experiment: str, content: Content, values: Iterable[Value]
) -> Iterator[str]:
    """Yield the id of a new run. Mark the run complete when the block ends."""
    from mlflow.entities import Metric, Param

    tags = {
        EXPERIMENT: experiment,
        CONTENT: content.digest,
        "quorumlab.kind": content.kind,
        NOTE: content.note,
    }
    run = str(client.create_run(target, tags=tags, run_name=content.name).info.run_id)
    fault_point("publish.created")
    summary = [(key, value, content.start_ms, 0) for key, value in content.metrics.items()]
    metrics = [Metric(*value) for value in (*summary, *values)]
    client.log_batch(run, metrics, [Param(*param) for param in content.params.items()])
    fault_point("publish.logged")
    yield run
    client.set_terminated(run, "FINISHED" if content.is_finished else "FAILED")


def _delete(client: MlflowClient, runs: Sequence[Run], workspace: Path) -> None:
    """Delete runs, and their files in the workspace, which MLflow would keep until `mlflow gc`."""
    for run in runs:
        client.delete_run(run.info.run_id)
        files = Path(unquote(urlsplit(run.info.artifact_uri).path))
        if files.is_relative_to(workspace.absolute() / "mlartifacts"):
            shutil.rmtree(files.parent, ignore_errors=True)


def describe_points(findings: ExperimentResults) -> tuple[list[Content], dict[str, str]]:
    """Return the content of each point that has a result or has failed, and what all have in common."""
    records: dict[int, list[RunRecord]] = {}
    for record in findings.records:
        if record.state in ENDED:
            records.setdefault(record.point_index, []).append(record)
    params = {}
    for index, (run, *_) in records.items():
        settings = flatten({**run.config, "seed": run.seed, "simulation.steps": run.horizon})
        known = {key: value for key, value in settings.items() if value is not None}
        params[index] = {k: v if isinstance(v, str) else json.dumps(v) for k, v in known.items()}
    keys = mlflow_keys(key for each in params.values() for key in each)
    params = {index: {keys[k]: v for k, v in each.items()} for index, each in params.items()}
    metrics = metric_keys(findings)
    common = set.intersection(*(set(each.items()) for each in params.values()))
    points = [
        Content(
            name=mine[0].label,
            kind="point",
            is_finished=all(record.state == "finished" for record in mine),
            params=dict(params[index].items() - common),
            metrics=flat_intervals(findings.points[index], metrics),
            made_of=[f"{r.run_id} {r.state} {r.horizon} {r.ledger_head}" for r in mine],
            start_ms=round(1e3 * min(record.claimed_at for record in mine)),
        )
        for index, mine in list(records.items())[:MAX_POINTS]
    ]
    return points, dict(common)


def _save_view(
    client: MlflowClient, target: str, name: str, points: Sequence[Content], shown: Sequence[str]
) -> None:
    """Save a view of MLflow's list of runs, which shows no metrics by default, and link to it.

    Its columns are the main metrics and the parameters that differ and that all points have.
    The link is in the description of the MLflow experiment, unless a user has written another.
    """
    params = set.intersection(*(set(point.params) for point in points))
    columns = [f"metrics.`{metric}`" for metric in shown]
    columns += [f"params.`{param}`" for param in sorted(params)]
    state = {
        "selectedColumns": columns,
        "columnOrder": columns,
        "searchFilter": f"tags.`{EXPERIMENT}` = '{name}'",
        "orderByAsc": True,
    }
    view = {"name": name, "createdAt": points[0].start_ms, "state": json.dumps(state)}
    client.set_experiment_tag(target, f"{VIEW}{name}", json.dumps(view))
    if client.get_experiment(target).tags.get(NOTE, LINK).startswith(LINK):
        page = f"#/experiments/{target}/runs?workflowType=machine_learning&viewStateShareKey={name}"
        note = f"{LINK}[{name}]({page}). Others are under *Views* there."
        client.set_experiment_tag(target, NOTE, note)


def metric_keys(findings: ExperimentResults) -> dict[str, str]:
    """Return MLflow's key of each metric, the main ones first."""
    return mlflow_keys([*findings.main_metrics, *metric_names(findings.records)], list(BOUNDS))


def flat_intervals(intervals: Mapping[str, Interval], keys: Mapping[str, str]) -> dict[str, float]:
    """Return means and interval bounds that are defined, in the order in which MLflow compares them.

    >>> flat_intervals({"f1": Interval(2, 0.5, 0.4, 0.6, 0.01)}, {"f1": "f1"})
    {'f1': 0.5, 'f1_ci_low': 0.4, 'f1_ci_high': 0.6}
    """
    return {
        f"{key}{ending}": value
        for ending, part in {"": "mean", **BOUNDS}.items()
        for name, key in keys.items()
        if (value := getattr(intervals[name], part)) is not None
    }


def mean_curves(steps: pd.DataFrame, records: Sequence[RunRecord], start_ms: int) -> list[Value]:
    """Return the means of each step over the replicates of a point, whose rows are given."""
    import pandas as pd

    from quorumlab.sim_core.analysis.curves import curves_of

    keys = mlflow_keys(str(name) for name in steps if name not in COLUMNS)
    curves = {keys[m]: curves_of(steps, m, records).values for m in meanings_of(records).main(keys)}
    means = pd.DataFrame({key: c.groupby("step")["value"].mean() for key, c in curves.items()})
    return _values("steps", means, start_ms + means.index)


def system_metrics(folder: Path) -> list[Value]:
    """Return what the machine and the processes of an experiment did, as far as it is kept."""
    samples = read_resources(folder)
    if samples.empty:
        return []
    times = [time.timestamp() * 1e3 for time in samples.pop("time")]
    return _values("system", samples.drop(columns="seconds"), times)


def _values(prefix: str, table: pd.DataFrame, times: Iterable[float]) -> list[Value]:
    every = max(1, math.ceil(len(table) / MAX_ROWS))
    return [
        (f"{prefix}/{name}", value, round(time), step)
        for name, column in table.items()
        for step, time, value in list(zip(table.index, times, column, strict=True))[::-every]
        if math.isfinite(value)
    ]


def describe_experiment(outcome: Outcome) -> str:
    """Return a text for the experiment's run, in Markdown: how it ended, and what distinguishes its points."""
    counts, validation, comparison = outcome.counts, outcome.validation, outcome.comparison
    verdict = "off" if validation is None else "passed" if validation["success"] else "failed"
    text = f"{counts['finished']} of {counts['planned']} runs finished. Validation: {verdict}."
    if comparison is None:
        return text
    found = [f"- {for_markdown(each.sentence)}" for each in comparison.findings[:MAX_SENTENCES]]
    lines = found or ["- No difference is shown. More replicates may show one."]
    head = f"**Compared with {comparison.baseline}** (p-values adjusted after Holm):"
    return "\n".join([text, "", head, "", *lines, "- All comparisons: `comparison.json`"])

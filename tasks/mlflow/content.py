"""What MLflow shows of an experiment: parameters, means, curves and origin of each of its runs.

A `Content` describes one MLflow run, and nothing here talks to MLflow. Its `subject` says what the
run is about, such as a certain point, and its `digest` is a hash of what the run shows. With these
two, `runs` tells whether a published run is up to date, and which run replaces it if it is not.
"""

from __future__ import annotations

import json
import math
import re
import statistics
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from quorumlab.sim_core.analysis.frames import StepsOf, runs_frame
from quorumlab.sim_core.analysis.intervals import Interval
from quorumlab.sim_core.analysis.records import RunRecord, metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.hashing import content_hash_in_parts
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.provenance import Provenance, Source
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.escaping import csv_lines, for_json, mlflow_keys
from quorumlab.sim_core.text.messages import shortened
from quorumlab.tasks.mlflow.curves import (
    BOUNDS,
    FEW_POINTS,
    FEWER_ROWS,
    MAX_ROWS,
    Thinned,
    Value,
    mean_curves,
    system_metrics,
)
from quorumlab.tasks.mlflow.descriptions import first_error, own_parameters, with_error
from quorumlab.tasks.mlflow.names import (
    HASH,
    OWN,
    RESULT,
    STARTED,
    first_result,
    outcome_keys,
    settings_of,
)
from quorumlab.tasks.outcome import Outcome

if TYPE_CHECKING:
    import pandas as pd

MAX_POINTS = 1_000
"""Points with a run of their own. All are in the experiment's tables."""
MAX_REPLICATES = 100_000
"""Replicates with a run of their own, if `tracking.replicates` asks for those."""
LINES_AT_ONCE = 2_000
WHOLE = "experiment"
"""The subject of the experiment's own run."""
RANGES = {"_range_low": "range_low", "_range_high": "range_high"}
UNFINISHED = "This experiment has no result yet. The values of its points are not validated."


@dataclass(frozen=True)
class Content:
    """Content of an MLflow run. Curves and texts are computed only if it has to be created.

    It can be pickled, for the publisher.
    """

    name: str
    kind: Literal["experiment", "point", "replicate"]
    records: Sequence[RunRecord]
    params: Mapping[str, str]
    metrics: Mapping[str, float]
    tags: Mapping[str, str]
    curves: Callable[[], list[Value]]
    texts: Callable[[], dict[str, str]] = dict
    """Small files, by name."""
    folder: Path | None = None
    """A folder whose files are uploaded."""
    note: str = ""
    parent: str = ""
    """The subject of the run that it is nested in."""
    lacks_runs: bool = False
    """Whether it has replicates that have not ended, which `records` leaves out."""
    accepts_failures: bool = False
    """Whether failed runs are a part of its result."""
    began_ms: int | None = None
    """Replaces the start of its first replicate, which may be reused from a much older experiment."""

    @property
    def subject(self) -> str:
        """What the run is about. It stays when replicates are added or labels change."""
        key = "" if self.kind == "experiment" else self.records[0].run_id[:24]
        return f"{self.kind} {key}".strip()

    @cached_property
    def digest(self) -> str:
        """Hash by which a published run is found again."""
        heads = ([r.run_id, r.state, r.horizon, r.ledger_head] for r in self.records)
        shown = [self.name, self.kind, self.params, self.metrics, self.tags, self.note]
        return content_hash_in_parts([heads, for_json(shown)])

    @property
    def is_finished(self) -> bool:
        """Whether all its replicates have a valid result, or need none."""
        if self.accepts_failures:
            return not self.lacks_runs
        return not self.lacks_runs and all(r.state == State.FINISHED for r in self.records)

    @cached_property
    def start_ms(self) -> int:
        """Its time in MLflow's column *Created*."""
        return self.began_ms or _start_ms(self.records)

    @property
    def end_ms(self) -> int:
        """An end time with which MLflow's duration is the time that the replicates took together."""
        return self.start_ms + math.ceil(1e3 * sum(r.wall_seconds for r in self.records))


def _start_ms(records: Sequence[RunRecord]) -> int:
    return round(1e3 * min((r.claimed_at for r in records if r.claimed_at), default=0))


def contents_of(
    outcome: Outcome,
    experiment: Experiment,
    workspace: Workspace,
    steps_of: StepsOf,
    *,
    replicates: bool,
) -> list[Content]:
    """Return the points that have ended, their replicates if asked for, and the experiment."""
    results = outcome.results
    folder = workspace.experiment(experiment.name)
    ended: dict[int, list[RunRecord]] = {}
    for record in results.records:
        if record.state in ENDED:
            ended.setdefault(record.point_index, []).append(record)
    incomplete = {r.point_index for r in results.records if r.state not in ENDED}
    settings = settings_of({index: records[0] for index, records in ended.items()})
    started = {STARTED: time.strftime("%b %d %Y %H:%M:%S", time.localtime(experiment.created_at))}
    params = {index: each.params | started for index, each in settings.items()}
    shown = list(ended.items())[:MAX_POINTS]
    source_of = _sources(experiment, workspace.folder)
    found = outcome.conclusion
    whole = partial(
        Content,
        name=_name_of(experiment, list(params.values())[: None if found.is_sample else 1]),
        kind="experiment",
        records=results.records,
        metrics=found.metrics,
        began_ms=round(1e3 * experiment.created_at),
        curves=partial(_with_machine, _round_curves(outcome), folder),
        folder=folder,
        lacks_runs=outcome.state != State.FINISHED,
        accepts_failures=not found.is_sample,
    )
    if not found.is_sample:  # its points have no means
        fitted = _fitted(results.records[0])
        tags = settings[0].tags | _origin(experiment, source_of({}))
        return [whole(params=params[0] | fitted, tags=tags)]
    keys = metric_keys(results)
    tables = _Tables(results.records)
    rows = MAX_ROWS if len(results.labels) <= FEW_POINTS else FEWER_ROWS
    of_points = _Curves(steps_of, [records for _, records in shown], rows)
    first = first_result(results.meanings.main(keys), results.records[0])
    measured = found.outcomes or results
    of_outcomes = _outcome_keys(measured)
    points = [
        Content(
            name=records[0].label,
            kind="point",
            records=records,
            params=params[index],
            metrics=_outcomes_of(measured.points[index], of_outcomes)
            | _with_result(flat_intervals(results.points[index], keys), keys.get(first or "")),
            tags=settings[index].tags
            | _origin(experiment, source_of(experiment.points[index]["settings"])),
            parent=WHOLE,
            curves=partial(of_points.values, number),
            texts=partial(tables.texts, records[0].label),
            lacks_runs=index in incomplete,
            note=with_error(own_parameters(params[index]), first_error(records)),
        )
        for number, (index, records) in enumerate(shown)
    ]
    every = ((point, record) for point in points if replicates for record in point.records)
    runs = list(islice(every, MAX_REPLICATES))
    of_runs = _Curves(steps_of, [[record] for _, record in runs], rows)
    nested = [_replicate(*run, keys, partial(of_runs.values, n)) for n, run in enumerate(runs)]
    tags = _common(point.tags for point in points)
    metrics = dict.fromkeys(of_outcomes.values(), math.nan)  # `names.py` says why
    metrics |= _means_over(points, [RESULT + keys.get(first or "", "")]) | dict(found.metrics)
    return [*points, *nested, whole(params=_common(params.values()), tags=tags, metrics=metrics)]


def _means_over(points: Sequence[Content], keys: Iterable[str]) -> dict[str, float]:
    """Return the mean of some metrics over the points that have them."""
    values = {key: [each.metrics[key] for each in points if key in each.metrics] for key in keys}
    return {key: statistics.mean(own) for key, own in values.items() if own}


def _outcome_keys(results: ExperimentResults) -> dict[str, str]:
    """Return MLflow's key of each outcome that the answer is about, in the answer's order."""
    meanings = results.meanings
    if not meanings.outcomes:
        return {}
    told = meanings.told(metric_names(results.records))
    main = [name for name in told if not getattr(meanings.outcome(name), "is_minor", False)]
    return outcome_keys(main or told)


def _outcomes_of(point: Mapping[str, Interval], keys: Mapping[str, str]) -> dict[str, float]:
    means = {key: point[name].mean for name, key in keys.items()}
    return {key: mean for key, mean in means.items() if mean is not None}


def _with_result(metrics: dict[str, float], key: str | None) -> dict[str, float]:
    """Return metrics that begin with the copy on which MLflow's comparison opens."""
    return (
        {RESULT + key: metrics[key], **metrics} if key is not None and key in metrics else metrics
    )


def _name_of(experiment: Experiment, params: Sequence[Mapping[str, str]]) -> str:
    """Return the name of an experiment's run. A generated name gets the time, and what was swept."""
    title = experiment.config.get("experiment", {}).get("title", "")
    if not re.fullmatch(rf"{re.escape(title)}-[0-9a-f]{{8}}", experiment.name):
        return experiment.name
    same = _common(params)
    swept = ", ".join(
        key.removeprefix(OWN)
        for key in params[0]
        if key not in same and not HASH.fullmatch(params[0][key])
    )
    began = time.strftime("%b %d %H:%M", time.localtime(experiment.created_at))
    return " ".join(filter(None, [began, shortened(swept), f"({experiment.name})"]))


def outline_of_point(first: RunRecord) -> Content:
    """Return what is known of a point before it has results, given its first run."""
    params = settings_of({0: first})[0].params
    note = own_parameters(params)
    return Content(first.label, "point", [first], params, {}, {}, list, note=note, parent=WHOLE)


def outline_of_whole(name: str, firsts: Sequence[RunRecord], *, is_sample: bool) -> Content:
    """Return what is known of an experiment before it has results, given each point's first run."""
    params = _common(each.params for each in settings_of(dict(enumerate(firsts))).values())
    params |= {} if is_sample else _fitted(firsts[0])
    return Content(name, "experiment", firsts, params, {}, {}, list, note=UNFINISHED)


def _fitted(record: RunRecord) -> dict[str, str]:
    return dict.fromkeys(_drawn(record), "fitted")


def _with_machine(curves: list[Value], folder: Path) -> list[Value]:
    return [*curves, *system_metrics(folder)]


def _round_curves(outcome: Outcome) -> list[Value]:
    start = _start_ms(outcome.results.records)
    return [
        (f"round/{name}", value, start + number, number)
        for number, metrics in enumerate(outcome.conclusion.metrics_by_round, 1)
        for name, value in metrics.items()
    ]


def _replicate(
    point: Content, record: RunRecord, keys: Mapping[str, str], curves: Callable[[], list[Value]]
) -> Content:
    results = record.metrics if record.state == State.FINISHED else {}
    seed = {"seed": str(record.seed)} if record.seed_is_given else {}
    return Content(
        name=f"{point.name} / {record.replicate}",
        kind="replicate",
        records=[record],
        params={**point.params, **_drawn(record), **seed, "replicate": str(record.replicate)},
        metrics={key: value for m, key in keys.items() if (value := results.get(m)) is not None},
        tags={**point.tags, "quorumlab.run_key": record.run_id},
        curves=curves,
        parent=point.subject,
        note=with_error("", first_error([record])),
    )


def _drawn(record: RunRecord) -> dict[str, str]:
    drawn = record.drawn or {}
    return {key: str(drawn[name]) for name, key in mlflow_keys(drawn).items()}


def _common(mappings: Iterable[Mapping[str, str]]) -> dict[str, str]:
    return dict(set.intersection(*(set(each.items()) for each in mappings)))


def _sources(experiment: Experiment, workspace: Path) -> Callable[[Mapping[str, Any]], Source]:
    """Return a function from the settings of a point to its code. Most points share theirs."""
    provenance = Provenance.of(stored_model(experiment.config["model"]))
    known: dict[str, Source] = {}

    def source_of(point: Mapping[str, Any]) -> Source:
        key = repr([point.get(name) for name in provenance.version_keys])
        if key not in known:
            known[key] = provenance.source_of(workspace, {**experiment.config, **point})
        return known[key]

    return source_of


def _origin(experiment: Experiment, source: Source) -> dict[str, str]:
    """Return the tags that say which code a point ran with."""
    tags = {
        "mlflow.source.type": "LOCAL",
        "mlflow.source.name": source.name,
        "quorumlab.model_version": source.version or experiment.environment.get("model_version"),
    }
    if source.commit:
        tags["mlflow.source.git.commit"] = source.commit
        tags["quorumlab.commit"] = source.commit  # the comparison page hides MLflow's own tags
        tags["quorumlab.uncommitted_changes"] = json.dumps(source.has_uncommitted_changes)
    return {key: str(value) for key, value in tags.items() if value}


def metric_keys(results: ExperimentResults) -> dict[str, str]:
    """Return MLflow's key of each metric, the main ones first."""
    return mlflow_keys([*results.main_metrics, *metric_names(results.records)], [*BOUNDS, *RANGES])


def flat_intervals(intervals: Mapping[str, Interval], keys: Mapping[str, str]) -> dict[str, float]:
    """Return means and interval bounds that are defined, in the order in which MLflow compares them.

    >>> flat_intervals({"f1": Interval(2, 0.5, 0.4, 0.6, 0.01)}, {"f1": "f1"})
    {'f1': 0.5, 'f1_ci_low': 0.4, 'f1_ci_high': 0.6}
    """
    return {
        f"{key}{ending}": value
        for ending, part in {"": "mean", **BOUNDS, **RANGES}.items()
        for name, key in keys.items()
        if (value := getattr(intervals[name], part)) is not None
    }


@dataclass(frozen=True)
class _Tables:
    """The rows of runs.parquet by point, made when they are first needed."""

    records: Sequence[RunRecord]

    @cached_property
    def _table(self) -> pd.DataFrame:
        return runs_frame(self.records)

    @cached_property
    def _rows(self) -> Mapping[Any, Any]:
        return self._table.groupby("label", sort=False).indices

    def texts(self, label: str) -> dict[str, str]:
        rows = self._rows[label]
        parts = list[str]()
        for first in range(0, len(rows), LINES_AT_ONCE):
            part = self._table.take(rows[first : first + LINES_AT_ONCE])
            head, *lines = csv_lines({str(name): part[name].tolist() for name in part})
            parts.append("".join(lines if parts else [head, *lines]))
        return {"replicates.csv": "".join(parts)}


@dataclass(frozen=True)
class _Curves:
    """The curves of groups of runs, all read when the first is needed."""

    steps_of: StepsOf
    groups: Sequence[Sequence[RunRecord]]
    rows: int

    @cached_property
    def _thinned(self) -> dict[int, Thinned]:
        finished = [[r for r in group if r.state == State.FINISHED] for group in self.groups]
        return mean_curves(self.steps_of, finished, self.rows)

    def values(self, index: int) -> list[Value]:
        if (curves := self._thinned.get(index)) is None:
            return []
        return curves.values((_start_ms(self.groups[index]) + curves.steps).tolist())

"""Read an experiment's results from the ledger as records and tables."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.analysis.events import are_events, scale_of, share_interval
from quorumlab.sim_core.analysis.records import RunRecord as RunRecord
from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.analysis.records import metric_names as metric_names
from quorumlab.sim_core.config.design import ComparisonConfig
from quorumlab.sim_core.config.experiment import validated
from quorumlab.sim_core.config.metrics import named_metrics
from quorumlab.sim_core.escaping import as_text, fits_one_column
from quorumlab.sim_core.metrics.expressions import LENGTH
from quorumlab.sim_core.metrics.meanings import Meanings, Metric, directed, from_json
from quorumlab.sim_core.metrics.names import COLUMNS, COST, PREFIX, RESOURCES, under_own_names
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.run_row import RunRow, State
from quorumlab.sim_core.simulation import Metrics

if TYPE_CHECKING:
    import pandas as pd

    from quorumlab.sim_core.ledger.store import Ledger
    from quorumlab.sim_core.ledger.tables import Experiment

CONFIDENCE = 0.95
ROUNDING = 1e-9
"""A half-width below this fraction of the mean is treated as rounding error."""
MAX_DIGITS = 8
SMALLEST_PLAIN, LARGEST_PLAIN = 1e-6, 1e15
"""Numbers outside this range are written with an exponent."""


@dataclass(frozen=True)
class Execution:
    """Work that the current command did on a run. Reused runs have none."""

    resumed_from_step: int = 0
    steps_executed: int = 0
    """Steps since the run last started or resumed."""
    steps_shared: int = 0
    """Steps reused from another run's prefix."""
    is_over: bool = False

    def advanced(self, steps: int, *, is_over: bool, shared: bool = False) -> Execution:
        """Return a copy updated for one more segment."""
        if shared:
            return replace(self, steps_shared=self.steps_shared + steps, is_over=is_over)
        return replace(self, steps_executed=self.steps_executed + steps, is_over=is_over)


@dataclass(frozen=True)
class Interval:
    """A mean with its confidence interval. `n` counts only the defined values."""

    n: int
    mean: float | None
    ci_low: float | None
    ci_high: float | None
    sd: float | None

    @property
    def half_width(self) -> float | None:
        """Half-width of the interval, or None with fewer than two values."""
        if self.ci_low is None or self.ci_high is None:
            return None
        return self.ci_high / 2 - self.ci_low / 2


def run_records(
    ledger: Ledger,
    name: str,
    labels: Sequence[str],
    values: Sequence[Mapping[str, Any]],
    executions: Mapping[str, Execution] | None = None,
    metrics: Sequence[str] = (),
) -> list[RunRecord]:
    """Return the runs of an experiment in order of point and replicate.

    They have the expressions that its settings name, those among `metrics`, and `length` if a
    run stopped early.
    """
    # Imported here, because it needs `quorumlab[all]`.
    from quorumlab.sim_core.analysis.series import with_expressions, with_hidden_peaks

    experiment, rows = ledger.experiment(name), ledger.runs_of(name)
    if experiment is None or not rows:
        return []
    weights = validated(ComparisonConfig, experiment.config.get("comparison", {})).cost
    settings = named_metrics(experiment.config)
    parts = settings.pop("comparison.cost")
    has_stopped = any(row.details.get(LENGTH, row.horizon) < row.horizon for row in rows)
    named = tuple(directed(chain(*settings.values(), metrics, [LENGTH] if has_stopped else [])))
    meanings = Meanings(_declared(experiment, rows[0]), named, has_cost=bool(weights))
    counts = ledger.row_counts([row.id for row in rows])
    records = []
    for row in rows:
        executed = (executions or {}).get(row.run_key, Execution())
        records.append(
            RunRecord(
                run_id=row.run_key,
                number=row.id,
                point_index=row.point,
                label=labels[row.point],
                point=dict(values[row.point]),
                state=str(State.FINISHED if row.is_finished else row.state),
                steps=row.steps_done,
                steps_executed=executed.steps_executed,
                steps_shared=executed.steps_shared,
                resumed_from_step=executed.resumed_from_step,
                ledger_head=row.summary_head or row.head,
                ledger_rows=counts[row.id],
                metrics=_metrics(row, has_cost=bool(weights)),
                claimed_at=row.claimed_at or 0.0,
                replicate=row.replicate,
                seed=row.seed,
                horizon=row.horizon,
                wall_seconds=row.wall_seconds,
                config=row.config,
                mlflow_run_id=row.mlflow_run_id,
                published=row.published,
                error=row.error,
                details=row.details,
                meanings=meanings,
            )
        )
    records = with_expressions(ledger, records, [n for n in (*named, *parts) if n != COST])
    if not any(metric.is_main for metric in meanings.declared.values()):
        records = with_hidden_peaks(ledger, records)
    return _with_infinities([_with_cost(r, weights) for r in records] if weights else records)


def _with_infinities(records: Sequence[RunRecord]) -> list[RunRecord]:
    """Return runs with a warning for each infinite metric, which no mean includes."""
    infinite = [[m for m, value in r.metrics.items() if math.isinf(value or 0)] for r in records]
    n_runs = sum(bool(record.metrics) for record in records)
    warnings = {
        metric: f"{metric} is infinite in {n:,} of {n_runs:,} runs. Its means leave these out"
        for metric, n in Counter(chain(*infinite)).items()
    }
    pairs = zip(records, infinite, strict=True)
    return [record.with_warnings([warnings[m] for m in metrics]) for record, metrics in pairs]


def _declared(experiment: Experiment, run: RunRow) -> Mapping[str, Metric]:
    """Return the stored descriptions of metrics. Older experiments get those of their model."""
    if experiment.metrics is None:
        return stored_model(str(run.config.get("model"))).metrics
    return from_json(experiment.metrics)


def _with_cost(record: RunRecord, weights: Mapping[str, float]) -> RunRecord:
    """Return a run with the weighted sum of its metrics, which is undefined if a part is."""
    if not record.metrics:
        return record
    cost = 0.0
    for name, price in weights.items():
        value = record.metrics.get(PREFIX + COST if name == COST else name)
        if price:
            cost += price * (math.nan if value is None else value)
    return replace(record, metrics=record.metrics | {COST: None if math.isnan(cost) else cost})


def _metrics(row: RunRow, *, has_cost: bool) -> Metrics:
    """Return a run's metrics, or an empty dict if it has not finished."""
    if not row.has_result:
        return {}
    seconds = row.wall_seconds
    return {
        **under_own_names(row.metrics, (*RESOURCES, COST) if has_cost else RESOURCES),
        "steps_per_minute": row.steps * 60 / seconds if seconds else None,
        "peak_rss_mb": row.peak_rss_mb,
        "cpu_seconds": row.cpu_seconds,
        "wall_seconds": seconds,
    }


def interval(values: Sequence[float | None], *, is_binary: bool | None = None) -> Interval:
    """Return mean, sd and the 95 % t interval of the values that are defined.

    A metric that is 0 or 1 gets an exact interval. `is_binary` says so; by default, the values do.

    >>> found = interval([1.0, 2.0, 3.0, None])
    >>> found.n, found.mean, round(found.ci_low, 3)
    (3, 2.0, -0.484)
    """
    finite = np.array([v for v in values if v is not None and math.isfinite(v)], dtype=np.float64)
    if finite.size == 0:
        return Interval(0, None, None, None, None)
    scale = scale_of(finite)
    mean = float((finite / scale).mean()) * scale + 0.0
    if finite.size == 1:
        return Interval(1, mean, None, None, None)
    from scipy.special import stdtrit  # Student's t without the 60 MB of scipy.stats

    sd = float((finite / scale).std(ddof=1)) * scale
    if are_events(values) if is_binary is None else is_binary:
        ends = share_interval(int(finite.sum()), finite.size, 1 - CONFIDENCE)
        return Interval(int(finite.size), mean, *ends, sd)
    quantile = float(stdtrit(finite.size - 1, (1 + CONFIDENCE) / 2))
    half = quantile * sd / math.sqrt(finite.size)
    return Interval(int(finite.size), mean, mean - half, mean + half, sd)


def in_words(found: Interval | None) -> str:
    """Return mean and half width of the interval for a table.

    >>> in_words(Interval(3, 0.5, 0.4, 0.6, 0.05)), in_words(Interval(3, 1200.0, 1100.0, 1300.0, 9.0))
    ('0.500 ± 0.100', '1,200 ± 100')
    >>> in_words(Interval(3, 0.0004, 0.0002, 0.0006, 0.0001))
    '0.0004 ± 0.0002'
    """
    if found is None or found.mean is None:
        return "-"
    size = max(abs(found.mean), found.half_width or 0.0)
    if size and not SMALLEST_PLAIN <= size < LARGEST_PLAIN:
        margin = "" if found.half_width is None else f" ± {found.half_width:.2g}"
        return f"{found.mean:.4g}{margin}"
    digits = 3 if abs(found.mean) < 10 else 1 if abs(found.mean) < 1000 else 0
    half = found.half_width or 0.0
    smallest = half if half > ROUNDING * abs(found.mean) else abs(found.mean)
    if smallest > 0:
        digits = min(MAX_DIGITS, max(digits, -math.floor(math.log10(smallest))))
    text = f"{found.mean:,.{digits}f}"
    if found.ci_high is None:
        return text
    if abs(found.ci_high - found.mean - half) > ROUNDING * size:
        return f"{text} [{found.ci_low:.2g}, {found.ci_high:.{digits}g}]"
    return f"{text} ± {half:,.{digits}f}"


def mean_cell(point: Mapping[str, Interval], metric: str) -> str:
    """Return a point's mean for a table, with the number of values if some runs have none.

    >>> mean_cell({"a": interval([2.0, math.inf]), "b": interval([2.0, 3.0])}, "a")
    '2.000 (n=1)'
    """
    found = point.get(metric)
    if found is not None and 0 < found.n < max(other.n for other in point.values()):
        return f"{in_words(found)} (n={found.n})"
    return in_words(found)


def run_warnings(records: Sequence[RunRecord]) -> list[str]:
    """Return the warnings that were stored with runs, each once, and one if they are copies."""
    found = list(dict.fromkeys(text for r in records for text in r.details.get("warnings", ())))
    if are_copies(records):
        is_own = records[0].config.get("model") == "external"
        advice = "name its seed: seed_parameter=NAME" if is_own else "check that it uses the seed"
        found.append(
            "all replicates of each point gave identical results, so they say nothing about chance. "
            f"If the model is random, {advice}"
        )
    return found


def are_copies(records: Sequence[RunRecord]) -> bool:
    """Return whether there are replicates, and those of each point agree in every metric.

    Metrics that are 0 or 1 may well agree by chance, so they do not suffice.
    """
    first: dict[str, Metrics] = {}
    finished = [record for record in records if record.state == State.FINISHED]
    for record in finished:
        own = {name: value for name, value in record.metrics.items() if name not in RESOURCES}
        if first.setdefault(record.label, own) != own:
            return False
    return len(finished) > len(first) and not all(are_events(m.values()) for m in first.values())


def finished_metrics(
    records: Sequence[RunRecord], labels: Sequence[str]
) -> dict[str, list[Metrics]]:
    """Return the metrics of each point's finished runs."""
    finished: dict[str, list[Metrics]] = {label: [] for label in labels}
    for record in records:
        if record.state == State.FINISHED:
            finished[record.label].append(record.metrics)
    return finished


def is_binary_metric(records: Sequence[RunRecord], name: str) -> bool:
    """Return whether a metric is 0 or 1 in all runs, and not declared to be a count."""
    return (
        are_events(r.metrics.get(name) for r in records)
        and not meanings_of(records).of(name).is_count
    )


def point_intervals(
    records: Sequence[RunRecord], labels: Sequence[str]
) -> list[dict[str, Interval]]:
    """Return, per point, the interval of each metric over its finished runs."""
    names = metric_names(records)
    binary = {name for name in names if is_binary_metric(records, name)}
    return [
        {
            name: interval([metrics.get(name) for metrics in runs], is_binary=name in binary)
            for name in names
        }
        for runs in finished_metrics(records, labels).values()
    ]


def shown_metrics(points: Sequence[Mapping[str, Interval]], meanings: Meanings) -> list[str]:
    """Return the main metrics that have values, for summary tables."""
    return meanings.main(m for point in points for m in point if point[m].n)


def runs_frame(records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row per run: identity, the point's values, state, metrics."""
    import pandas as pd

    settings = {key for record in records for key in record.point}
    taken = COLUMNS | settings
    rows = [
        {
            "run_id": r.run_id,
            "label": r.label,
            **r.point,
            "replicate": r.replicate,
            "state": r.state,
            "steps": r.steps,
            "ledger_head": r.ledger_head,
            "ledger_rows": r.ledger_rows,
            **{PREFIX + m if m in taken else m: value for m, value in r.metrics.items()},
            "error": r.error,
        }
        for r in records
    ]
    for key in settings:
        if not fits_one_column(row.get(key) for row in rows):
            rows = [row | {key: as_text(row.get(key))} for row in rows]
    return pd.DataFrame(rows)


def steps_frame(ledger: Ledger, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row per run and step with its metrics; undefined values are NaN.

    Columns `run_id`, `label` and `replicate` come first.
    """
    import pandas as pd

    runs = pd.DataFrame(
        [(r.number, r.run_id, r.label, r.replicate, r.horizon) for r in records],
        columns=["run", "run_id", "label", "replicate", "horizon"],
    )
    groups: dict[tuple[str, int], dict[int, int]] = {}
    for r in records:  # of several experiments, which may share runs
        groups.setdefault((r.config["model"], r.horizon), {})[r.number] = r.horizon
    steps = [_steps(ledger, model, own).assign(horizon=n) for (model, n), own in groups.items()]
    found = pd.concat(steps) if steps else pd.DataFrame(columns=["run", "horizon", "step"])
    frame = runs.merge(found, on=["run", "horizon"], how="inner")
    return frame.drop(columns=["run", "horizon"]).reset_index(drop=True)


def _steps(ledger: Ledger, model: str, horizons: Mapping[int, int]) -> pd.DataFrame:
    """Return the columns `run` and `step`, and one for each series of a model's runs."""
    import pandas as pd

    from quorumlab.sim_core.ledger.series import read_series

    if (own := stored_model(model).step_metrics(ledger, list(horizons))) is not None:
        return own[own["step"] < own["run"].map(horizons)]
    runs = dict(read_series(ledger, horizons))
    lengths = np.array([max(map(len, own.values()), default=0) for own in runs.values()], dtype=int)
    starts, n_rows = np.cumsum(lengths) - lengths, int(lengths.sum())
    names = sorted({name for series in runs.values() for name in series})
    columns = {name: np.full(n_rows, np.nan) for name in names}
    for start, series in zip(starts, runs.values(), strict=True):
        for name, values in series.items():
            columns[name][start : start + len(values)] = values
    place = {
        "run": np.repeat(np.array(list(runs), dtype=int), lengths),
        "step": np.arange(n_rows) - np.repeat(starts, lengths),
    }
    return pd.DataFrame({**place, **under_own_names(columns, COLUMNS)})


class ExperimentResults:
    """All results of an experiment. Not a dataclass, because Prefect would copy its fields."""

    def __init__(
        self, records: list[RunRecord], point_descriptions: list[dict[str, Any]], ledger: Ledger
    ) -> None:
        self.records, self.point_descriptions, self._ledger = records, point_descriptions, ledger
        self.points = point_intervals(records, self.labels)
        self.meanings = meanings_of(records)

    @property
    def main_metrics(self) -> list[str]:
        """The metrics that tables show by default."""
        return shown_metrics(self.points, self.meanings)

    @cached_property
    def steps(self) -> pd.DataFrame:
        """Per-step metrics of all runs, loaded on first access; see `steps_frame`."""
        return steps_frame(self._ledger, self.records)

    @property
    def warnings(self) -> list[str]:
        """What the model's runs say against trusting the results."""
        return run_warnings(self.records)

    @property
    def labels(self) -> list[str]:
        """Labels of the points."""
        return [point["label"] for point in self.point_descriptions]


def collect_results(
    ledger: Ledger,
    name: str,
    executions: Mapping[str, Execution] | None = None,
    *,
    metrics: Sequence[str] = (),
) -> ExperimentResults:
    """Return an experiment's results so far, with the expressions among `metrics`."""
    experiment = ledger.experiment(name)
    assert experiment is not None
    points = experiment.points
    labels, values = ([point[key] for point in points] for key in ("label", "values"))
    records = run_records(ledger, name, labels, values, executions, metrics)
    return ExperimentResults(records, points, ledger)

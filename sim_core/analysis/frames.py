"""Runs and their steps as data frames."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.units import converted_series
from quorumlab.sim_core.metrics.names import COLUMNS, PREFIX, under_own_names
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.text.escaping import as_text, fits_one_column

if TYPE_CHECKING:
    import pandas as pd

    from quorumlab.sim_core.ledger.store import Ledger

StepsOf = Callable[[Sequence[RunRecord]], Iterable["pd.DataFrame"]]
"""Yields parts of a `steps_frame` that has at least these runs, in order. No run is split."""
VALUES_AT_ONCE = 250_000
VALUES_PER_STEP = 10
"""Assumed at least, since one row of the ledger may hold many."""
LONG_TEXT = 64
"""A setting with a longer text is a category among the steps, so that no row has a copy of it."""


def runs_frame(records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row per run: identity, the point's values, drawn values, seed, state, metrics."""
    drawn = {key for record in records for key in record.drawn or ()}
    settings = {key for record in records for key in record.point} | drawn
    taken = COLUMNS | settings | {"model_seed"} | ({"draw"} if drawn else set())
    rows = [
        {
            "run_id": r.run_id,
            "label": r.label,
            **r.point,
            **(r.drawn or {}),
            "replicate": r.replicate,
            **({"draw": r.draw} if drawn else {}),
            "model_seed": r.model_seed,
            "state": r.state,
            "steps": r.steps,
            "ledger_head": r.ledger_head,
            "ledger_rows": r.ledger_rows,
            **{PREFIX + m if m in taken else m: value for m, value in r.metrics.items()},
            "error": r.error,
        }
        for r in records
    ]
    return _frame_of(rows, settings)


def _frame_of(rows: list[dict[str, Any]], settings: Iterable[str]) -> pd.DataFrame:
    import pandas as pd

    for key in settings:
        if not fits_one_column(row.get(key) for row in rows):
            rows = [row | {key: as_text(row.get(key))} for row in rows]
    return pd.DataFrame(rows)


def swept_settings(records: Sequence[RunRecord], taken: Container[str]) -> pd.DataFrame:
    """Return the settings in which points differ, by label, for steps that have the columns `taken`.

    A series keeps its name, so a setting of that name gets a prefix.
    """
    points = {record.label: record.point for record in records}
    keys = {key for point in points.values() for key in point}
    frame = _frame_of(list(points.values()), keys).set_axis(list(points))
    long = [key for key in keys if any(len(str(value)) > LONG_TEXT for value in frame[key])]
    names = {key: f"settings.{key}" for key in keys if key in taken}
    return frame.astype(dict.fromkeys(long, "category")).rename(columns=names)


def with_settings(steps: pd.DataFrame, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a `steps_frame` with the `swept_settings` between `label` and `replicate`."""
    import pandas as pd

    settings = swept_settings(records, steps.columns)
    if settings.empty:
        return steps
    codes, labels = steps["label"].factorize()
    own = settings.loc[list(labels)].reset_index(drop=True).take(codes).set_axis(steps.index)
    place = list(steps).index("replicate")
    return pd.concat([steps.iloc[:, :place], own, steps.iloc[:, place:]], axis="columns")


def without_settings(columns: Iterable[str]) -> list[str]:
    """Return the columns of a table of steps, except those that `with_settings` has added."""
    names = list(columns)
    if "replicate" in names:
        del names[names.index("label") + 1 : names.index("replicate")]
    return names


def steps_frame(ledger: Ledger, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row per run and step with its metrics; undefined values are NaN.

    Columns `run_id`, `label` and `replicate` come first.
    """
    import pandas as pd

    runs = pd.DataFrame(
        [(r.number, r.run_id, r.label, r.replicate, r.steps) for r in records],
        columns=["run", "run_id", "label", "replicate", "horizon"],
    )
    groups: dict[tuple[str, int], dict[int, RunRecord]] = {}
    for r in records:  # of several experiments, which may share runs
        groups.setdefault((r.config["model"], r.steps), {})[r.number] = r
    steps = [_steps(ledger, model, own).assign(horizon=n) for (model, n), own in groups.items()]
    found = pd.concat(steps) if steps else pd.DataFrame(columns=["run", "horizon", "step"])
    frame = runs.merge(found, on=["run", "horizon"], how="inner")
    return frame.drop(columns=["run", "horizon"]).reset_index(drop=True)


def steps_in_parts(ledger: Ledger, records: Sequence[RunRecord]) -> Iterator[pd.DataFrame]:
    """Yield the `steps_frame` of a few runs at a time; an empty one only if no run has steps."""
    is_empty = True
    for part in _parts(records):
        if len(steps := steps_frame(ledger, part)):
            is_empty = False
            yield steps
    if is_empty:
        yield steps_frame(ledger, records[:1])


def _parts(records: Sequence[RunRecord]) -> Iterator[Sequence[RunRecord]]:
    first = n_values = 0
    for end, record in enumerate(records, 1):
        n_values += max(record.ledger_rows, VALUES_PER_STEP * record.horizon)
        if n_values >= VALUES_AT_ONCE or end == len(records):
            yield records[first:end]
            first, n_values = end, 0


def _steps(ledger: Ledger, model: str, records: Mapping[int, RunRecord]) -> pd.DataFrame:
    """Return the columns `run` and `step`, and one for each series of a model's runs."""
    import pandas as pd

    from quorumlab.sim_core.ledger.series import read_series

    horizons = {number: record.steps for number, record in records.items()}
    if (own := OwnEntries.of(stored_model(model)).step_metrics(ledger, list(horizons))) is not None:
        return own[own["step"] < own["run"].map(horizons)]
    stored = read_series(ledger, horizons)
    runs = {run: converted_series(series, records[run].scales) for run, series in stored}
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

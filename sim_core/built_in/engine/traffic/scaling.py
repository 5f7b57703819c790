"""Prepare rows for replay: hold out the warm-up pool, then encode and standardise features."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Doubles, Floats, Ints
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.traffic import ReplayTraffic
from quorumlab.sim_core.built_in.engine.traffic.features import describe_left_out
from quorumlab.sim_core.built_in.engine.traffic.rows import Records, Rows
from quorumlab.sim_core.errors import DataError

MIN_POOL, REQUIRED_POOL = 8, 2
"""Preferred and absolute minimum number of benign warm-up rows."""
HALF = 0.5
THREADS = 2
"""Threads that scale columns. More would need more memory."""
LEAK_AUROC, LEAK_SAMPLE_ROWS, LEAK_MIN_PER_CLASS = 0.999, 20_000, 10
"""A feature whose AUROC alone exceeds LEAK_AUROC is reported as possible label leakage."""


@dataclass(frozen=True, kw_only=True)
class Recording(Records):
    """The rows to replay, in time order, and the benign warm-up pool."""

    feature_names: tuple[str, ...]
    values: Floats
    """Features in standard deviations of the pool `[n_rows, n_features]`."""
    pool: Floats
    """Benign warm-up rows `[n_pools, n_warmup, n_features]`. Node i uses pool `i % n_pools`."""
    pool_number: Ints
    """Rows of the pool in their file `[n_warmup]`."""
    warnings: tuple[str, ...] = ()
    """Why results on these rows may mislead."""


def prepare(
    rows: Rows, warmup: Rows | None, settings: ReplayTraffic, streams: Streams
) -> Recording:
    """Return `rows` as a recording whose pool is the benign rows of `warmup`, or some of its own.

    Rows of the pool are not replayed. Columns that are constant in it are dropped.

    Raises:
        DataError: too few benign rows for a pool, all columns constant, or values out of range.
    """
    if warmup is None:
        source, pool = rows, _hold_out_pool(rows, settings, streams)
        replayed = np.setdiff1d(np.arange(rows.label.size), pool, assume_unique=True)
        if settings.attack_share != 1 and (rows.label[replayed] > 0).all():
            raise DataError(
                f"{rows.path}: no benign row is left to replay: set a smaller traffic.warmup_share"
            )
    else:
        source, pool = warmup, np.flatnonzero(warmup.label == 0)
        replayed = np.arange(rows.label.size)
    if len(pool) < REQUIRED_POOL:
        raise DataError(
            f"{source.path}: {len(pool)} benign rows for the warm-up, but at least "
            f"{REQUIRED_POOL} are needed. Raise traffic.warmup_share or use another file"
        )
    notes = list(rows.notes)
    if len(pool) < MIN_POOL:
        notes.append(f"only {len(pool)} benign rows for the warm-up")
    categories = _categories(source, pool, settings)
    names = (*source.numeric, *(f"{column}={value}" for column, value in categories))
    dropped = () if categories else rows.symbols
    left_out = {**rows.left_out, **dict.fromkeys(dropped, "traffic.symbolic=drop")}
    values = np.empty((len(names), len(replayed)), dtype=np.float32)
    pools = np.empty((len(names), len(pool)), dtype=np.float32)
    label = rows.label[replayed]

    def fill(k: int) -> bool | None:
        """Standardise a column. Return whether it leaks the label, or None if it is constant."""
        column = _encoded(source, settings, categories, k)
        reference = column[pool]
        if reference.max() == reference.min():
            return None
        scale = reference.mean(), reference.std()
        standard = _standardised(source, names[k], column, *scale)
        standard.take(pool, out=pools[k])
        if source is not rows:
            column = _encoded(rows, settings, categories, k)
            standard = _standardised(rows, names[k], column, *scale)
        standard.take(replayed, out=values[k])
        return _leaks_label(values[k], label)

    with ThreadPoolExecutor(THREADS) as threads:
        leak_flags = list(threads.map(fill, range(len(names))))
    is_feature = [is_leak is not None for is_leak in leak_flags]
    features = [name for name, keep in zip(names, is_feature, strict=True) if keep]
    constant = [name for name in names if name not in features]
    left_out |= dict.fromkeys(constant, "constant in the warm-up rows")
    if constant:
        values, pools = values[is_feature], pools[is_feature]
    if not features:
        raise DataError(
            f"{source.path}: no column is a feature ({'; '.join(describe_left_out(left_out))}). List "
            "some in traffic.columns.numeric, or in traffic.columns.symbolic with "
            "traffic.symbolic=one_hot"
        )
    leaks = [name for name, is_leak in zip(names, leak_flags, strict=True) if is_leak]
    share, warnings = float((label > 0).mean()), []
    if share == 0:
        warnings.append("there are no attacks, so there is nothing to detect")
    elif share > HALF and settings.attack_share is None:
        warnings.append(
            f"{share:.0%} of the rows are attacks, so a detector that keeps learning will treat "
            "them as normal. Set traffic.attack_share=0.05 to replay fewer"
        )
    if leaks:
        warnings.append(
            f"{', '.join(leaks)} alone separates attacks from benign flows. If this is label "
            "leakage, exclude it with traffic.columns.ignore"
        )
    arrays: dict[str, Any] = {
        name: value[replayed] for name, value in vars(rows).items() if isinstance(value, np.ndarray)
    }
    return Recording(
        path=rows.path,
        families=rows.families,
        **{"owner": None, "timestamp": None, **arrays},  # type: ignore[arg-type]
        left_out=left_out,
        notes=tuple(notes),
        changes=rows.changes,
        warnings=tuple(warnings),
        feature_names=tuple(features),
        values=values.T,
        pool=np.ascontiguousarray(pools.T)[None],
        pool_number=source.number[pool],
    )


def _standardised(rows: Rows, name: str, values: Doubles, location: float, scale: float) -> Floats:
    """Return `(values - location) / scale` as float32.

    Raises:
        DataError: a result overflows float32.
    """
    with np.errstate(over="ignore"):
        standard: Floats = ((values - location) / scale).astype(np.float32)
    if not np.isfinite(standard.sum(dtype=np.float64)):
        wrong = int(np.flatnonzero(~np.isfinite(standard))[0])
        raise DataError(
            f"{rows.path}, row {rows.number[wrong]}, column {name}: "
            f"{values[wrong]:g} is too far from the benign rows to be scaled"
        )
    return standard


def _hold_out_pool(rows: Rows, settings: ReplayTraffic, streams: Streams) -> Ints:
    """Return the benign rows for the warm-up: the earliest ones, or a random sample."""
    benign = np.flatnonzero(rows.label == 0)
    if settings.order == "random":
        benign = benign[streams.generator("partition").permutation(benign.size)]
    n = max(round(settings.warmup_share * benign.size), min(MIN_POOL, benign.size - 1))
    return benign[: max(1, n)]


def _categories(source: Rows, pool: Ints, settings: ReplayTraffic) -> list[tuple[str, str]]:
    """Return the pool's (column, value) pairs to one-hot encode, if requested or nothing is numeric."""
    if settings.symbolic == "drop" and source.numeric:
        return []
    columns = zip(source.symbols.items(), source.codes, strict=True)
    return [(name, values[k]) for (name, values), code in columns for k in np.unique(code[pool])]


def _encoded(
    rows: Rows, settings: ReplayTraffic, categories: Sequence[tuple[str, str]], k: int
) -> Doubles:
    """Return feature k. Transformed numeric columns come first, then one-hot columns.

    A category that is not in the pool is encoded as all zeros.
    """
    if k >= len(rows.values):
        name, value = categories[k - len(rows.values)]
        index = list(rows.symbols).index(name)
        symbols = rows.symbols[name]
        number = symbols.index(value) if value in symbols else -1
        indicator: Doubles = (rows.codes[index] == number).astype(np.float64)
        return indicator
    values = rows.values[k]
    if settings.transform == "none":
        return values
    logarithms: Doubles = np.abs(values)
    np.log1p(logarithms, out=logarithms)
    return np.copysign(logarithms, values, out=logarithms)


def _leaks_label(values: Floats, label: NDArray[np.int16]) -> bool:
    """Return whether one feature alone separates attacks from benign rows, judged on a sample.

    >>> _leaks_label(np.arange(40.0), np.arange(40) // 20), _leaks_label(np.arange(40.0) % 20, np.arange(40) // 20)
    (True, False)
    """
    sample = slice(None, None, max(1, len(label) // LEAK_SAMPLE_ROWS))
    values, is_attack = values[sample], label[sample] > 0
    benign, attacks = np.sort(values[~is_attack]), values[is_attack]
    if min(benign.size, attacks.size) < LEAK_MIN_PER_CLASS:
        return False
    below = (np.searchsorted(benign, attacks, side) for side in ("left", "right"))
    auroc = sum(ranks.mean() for ranks in below) / 2 / benign.size
    return bool(max(auroc, 1 - auroc) > LEAK_AUROC)

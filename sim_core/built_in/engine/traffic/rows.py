"""Convert a table to labelled rows of features."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Doubles, Ints, Mask
from quorumlab.sim_core.built_in.engine.settings.traffic import Missing, TableColumns
from quorumlab.sim_core.built_in.engine.traffic.base import ICMP, TCP, UDP
from quorumlab.sim_core.built_in.engine.traffic.catalogue import (
    Catalogue,
    is_among,
    label_key,
    recognised,
)
from quorumlab.sim_core.built_in.engine.traffic.features import NOT_NUMERIC, choose_features
from quorumlab.sim_core.built_in.engine.traffic.tables import Table
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.text.messages import did_you_mean, similar_names

PROTOCOLS = {"tcp": TCP, "udp": UDP, "icmp": ICMP}
UNKNOWN_PROTOCOL = 255
MAX_FAMILIES = 1_000
MAX_SYMBOLS = 20
"""In a table without numeric features, text columns with up to this many values are used instead."""


@dataclass(frozen=True, kw_only=True)
class Records:
    """Labels and metadata of flows. Arrays have shape `[n_rows]` and are in time order."""

    path: Path
    """File or folder that the rows come from."""
    families: tuple[str, ...]
    label: NDArray[np.int16]
    """0 benign, k >= 1 attack family k."""
    owner: Ints | None
    """Category code of each row's node id, for split `column`."""
    timestamp: Ints | None
    """Milliseconds since 1970, where the file has dates."""
    bytes_transferred: Ints
    protocol: NDArray[np.uint8]
    """IANA protocol number; TCP where the file names none."""
    number: Ints
    """One-based row number for messages. In text files, the line number."""
    left_out: Mapping[str, str]
    """Columns that are not features, each with the reason."""
    notes: tuple[str, ...] = field(default=())
    """Notes for the user on what was detected or dropped."""
    changes: tuple[str, ...] = field(default=())
    """Those of the notes that tell of replaced values and dropped rows."""


@dataclass(frozen=True, kw_only=True)
class Rows(Records):
    """A labelled table as arrays."""

    numeric: tuple[str, ...]
    """Names of the numeric columns."""
    values: tuple[Doubles, ...]
    """Each numeric column `[n_rows]`."""
    symbols: Mapping[str, tuple[str, ...]]
    """Values of each symbolic column."""
    codes: tuple[Ints, ...]
    """Category codes of each symbolic column `[n_rows]`."""
    labels: frozenset[str]
    """Labels that occur, in lower case."""


def rows_of(
    table: Table,
    columns: TableColumns,
    catalogue: Catalogue,
    families: Mapping[str, str] | None,
    missing: Missing | None,
) -> Rows:
    """Return the labelled rows of a table, stably sorted by time.

    Args:
        table: An open table.
        columns: Column roles. Unset roles are detected.
        catalogue: Data sets that are recognised.
        families: Family of each allowed attack label. By default, each label is its own family.
        missing: Handling of missing values. Defaults to the catalogue's setting, or `drop`.

    Raises:
        DataError: naming the file and what is wrong.
    """
    columns, missing, notes = recognised(table, columns, missing, catalogue)
    for name in (*columns.ignore, *columns.symbolic):
        table.require(name)
    label, family_names, labels = _labels(table, columns, families)
    gaps = {f"label {columns.label}": label < 0}
    features, left_out = choose_features(table, columns)
    for name, values in features.items():
        if np.isnan(values.sum()):  # all are finite or NaN
            gaps[name] = np.isnan(values)
    symbolic = {name: table.categories(name) for name in columns.symbolic}
    if not features and not symbolic:
        text_columns = (
            (name, table.categories(name)) for name in left_out if left_out[name] == NOT_NUMERIC
        )
        symbolic = {name: column for name, column in text_columns if len(column[1]) <= MAX_SYMBOLS}
        left_out = {name: why for name, why in left_out.items() if name not in symbolic}
        notes.append("no numeric features: using text columns instead")
    timestamp = order = None
    if columns.time is not None:
        time, is_date = table.times(columns.time)
        gaps[columns.time] = np.isnan(time)
        order = np.argsort(time, kind="stable")
        timestamp = np.nan_to_num(time).astype(np.int64) if is_date else None
    owner = None
    if columns.node is not None:
        owner, distinct = table.categories(columns.node)
        gaps[columns.node] = owner == (distinct.index("") if "" in distinct else -1)
    zeroed: dict[str, Mask] = {}
    if missing == "zero":
        zeroed = {name: gaps.pop(name) for name in features if name in gaps}
        for name in zeroed:
            np.nan_to_num(features[name], copy=False)
    if (size := columns.bytes_transferred) is not None and size not in gaps:
        zeroed.setdefault(size, np.isnan(table.numbers(size)))
    changes = [
        f"{gap.sum():,} of {gap.size:,} values of {name} are not numbers and became 0"
        for name, gap in zeroed.items()
        if gap.any()
    ]
    is_complete = _complete_rows(table, gaps, missing)
    if (n_dropped := int((~is_complete).sum())) > 0:
        counts = ", ".join(f"{name} {int(gap.sum()):,}" for name, gap in gaps.items() if gap.any())
        changes.append(f"rows dropped for missing values: {n_dropped:,} ({counts})")
    notes += changes
    index = np.arange(table.n_rows) if order is None else order
    index = index[is_complete[index]]
    if index.size == 0:
        raise DataError(f"{table.path}: every row has a missing value. Set traffic.missing=zero")
    numeric_columns = list(features.values())
    if index.size < table.n_rows or order is not None:
        for k, values in enumerate(numeric_columns):  # one at a time, to save memory
            numeric_columns[k] = values[index]
    return Rows(
        path=table.path,
        numeric=tuple(features),
        values=tuple(numeric_columns),
        symbols={name: distinct for name, (_, distinct) in symbolic.items()},
        codes=tuple(code[index] for code, _ in symbolic.values()),
        label=label[index],
        families=family_names,
        labels=labels,
        left_out=left_out,
        owner=None if owner is None else owner[index],
        timestamp=None if timestamp is None else timestamp[index],
        bytes_transferred=_bytes(table, columns.bytes_transferred)[index],
        protocol=_protocols(table, columns.protocol)[index],
        number=index + (2 if table.has_header else 1),
        notes=(*table.notes, *notes),
        changes=(*table.changes, *changes),
    )


def _complete_rows(table: Table, gaps: Mapping[str, Mask], missing: Missing) -> Mask:
    """Return a mask of the rows without missing values.

    Raises:
        DataError: a value is missing and `missing` is `refuse`.
    """
    is_complete = np.ones(table.n_rows, dtype=np.bool_)
    for name, gap in gaps.items():
        if missing == "refuse" and gap.any():
            row = int(np.flatnonzero(gap)[0]) + (2 if table.has_header else 1)
            raise DataError(
                f"{table.path}, row {row}, column {name.removeprefix('label ')}: no value"
            )
        is_complete &= ~gap
    return is_complete


def _labels(
    table: Table, columns: TableColumns, families: Mapping[str, str] | None
) -> tuple[NDArray[np.int16], tuple[str, ...], frozenset[str]]:
    """Return the number of each row's family (-1: no label), the families, and the labels in lower case."""
    assert columns.label is not None
    assert columns.benign is not None
    code, distinct = table.categories(columns.label)
    header = columns.label.casefold()  # concatenated files repeat the header
    keys = [name.casefold() if name.casefold() != header else "" for name in distinct]
    benign = [label_key(name) for name in columns.benign]
    is_header = [name.casefold() == header for name in distinct]
    is_benign = [
        is_among(key, benign) and not repeats_header
        for key, repeats_header in zip(keys, is_header, strict=True)
    ]
    if families is None:
        if not any(is_benign):
            similar = [near for name in columns.benign for near in similar_names(name, distinct)]
            raise DataError(
                f"{table.path}, column {columns.label}: no row has a benign label "
                f"(traffic.columns.benign: {', '.join(columns.benign)}); its labels: "
                f"{', '.join(distinct[:12])}{did_you_mean(similar[:1], '; ')}"
            )
        family_of: dict[str, str] = {}
        for key, name, is_known in zip(keys, distinct, is_benign, strict=True):
            if not is_known and key:
                family_of.setdefault(key, name)
        names = tuple(family_of.values())
        if len(names) > MAX_FAMILIES:
            raise DataError(
                f"{table.path}, column {columns.label}: {len(names)} attack labels, but the limit is "
                f"{MAX_FAMILIES}. Check traffic.columns.label"
            )
    else:
        names = tuple(dict.fromkeys(families.values()))
        family_of = {label_key(name): family for name, family in families.items()}
    number = {name: k for k, name in enumerate(names, 1)}
    numbers = np.zeros(len(distinct), dtype=np.int16)
    for k, key in enumerate(keys):
        if is_benign[k]:
            continue
        if key and key not in family_of:
            row = int(np.flatnonzero(code == k)[0]) + (2 if table.has_header else 1)
            raise DataError(
                f"{table.path}, row {row}, column {columns.label}: unknown value {distinct[k]!r}"
            )
        numbers[k] = number[family_of[key]] if key else -1
    return numbers[code], names, frozenset(keys)


def _bytes(table: Table, name: str | None) -> Ints:
    if name is None:
        return np.zeros(table.n_rows, dtype=np.int64)
    numbers: Ints = np.nan_to_num(table.numbers(name)).clip(0, 2.0**62).round().astype(np.int64)
    return numbers


def _protocols(table: Table, name: str | None) -> NDArray[np.uint8]:
    if name is None:
        return np.full(table.n_rows, TCP, dtype=np.uint8)
    code, distinct = table.categories(name)
    numbers = [
        PROTOCOLS.get(text.lower(), int(text) if text.isdecimal() else UNKNOWN_PROTOCOL)
        for text in distinct
    ]
    return np.array(numbers).clip(0, UNKNOWN_PROTOCOL).astype(np.uint8)[code]

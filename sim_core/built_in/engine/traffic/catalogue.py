"""Recognise known data sets, and guess the label column of other tables."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import Annotated

import yaml  # type: ignore[import-untyped]
from pydantic import BeforeValidator, TypeAdapter, ValidationError

from quorumlab.sim_core.built_in.engine.settings.traffic import (
    DEFAULT_BENIGN,
    Missing,
    TableColumns,
)
from quorumlab.sim_core.built_in.engine.traffic.tables import Table
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.schema import Frozen, Texts
from quorumlab.sim_core.text.messages import describe_validation

BUILT_IN = Path(__file__).with_name("catalogue.yaml")
LABELS = ("label", "class", "attack_cat", "category", "attack", "type", "target", "y", "is_attack")
"""Common names of label columns, most likely first."""


class DataSet(Frozen):
    """A catalogue entry: default settings for tables that have certain columns."""

    title: str
    columns: Texts
    """Columns that identify the data set (case-insensitive)."""
    label: str
    benign: Texts
    ignore: Texts = ()
    missing: Missing | None = None
    """Like `label`, `benign` and `ignore`, a default that the user's `traffic` settings override."""
    names: Annotated[Texts, BeforeValidator(lambda n: n.split() if isinstance(n, str) else n)] = ()
    """Names of all columns, for files without a header."""
    also: str | None = None
    """Name of an optional extra last column."""
    replace_invalid_bytes: bool = False
    """Whether bytes that are not UTF-8 become U+FFFD. It must not make two labels equal."""

    def fits(self, names: Iterable[str]) -> bool:
        """Return whether a table with these columns belongs to the data set."""
        return set(map(label_key, names)) >= set(map(label_key, (*self.columns, self.label)))


Catalogue = tuple[DataSet, ...]


def read_catalogue(path: Path | None = None) -> Catalogue:
    """Return the entries of the user's catalogue, if any, followed by the built-in ones.

    Raises:
        DataError: the file is not a valid catalogue.
    """
    file = path or BUILT_IN
    try:
        entries = _data_sets(file.read_text("utf-8"))
    except ValidationError as error:
        raise DataError(f"{file}: {describe_validation(error)}") from error
    except (OSError, ValueError, yaml.YAMLError) as error:
        raise DataError(
            f"{file} is not a valid YAML catalogue: {' '.join(str(error).split())}"
        ) from error
    return entries if path is None else (*entries, *read_catalogue())


@cache
def _data_sets(text: str) -> Catalogue:
    return TypeAdapter(Catalogue).validate_python(yaml.safe_load(text))


def known_names(catalogue: Catalogue) -> Mapping[int, Sequence[str]]:
    """Return the column names of known headerless files, by column count."""
    named = [(entry.names, entry.also) for entry in reversed(catalogue) if entry.names]
    longer = {len(names) + 1: (*names, last) for names, last in named if last}
    return longer | {len(names): names for names, _ in named}


def replaces_invalid_bytes(catalogue: Catalogue, names: Sequence[str]) -> bool:
    """Return that setting of the first data set that has these columns."""
    return next((entry.replace_invalid_bytes for entry in catalogue if entry.fits(names)), False)


def recognised(
    table: Table, columns: TableColumns, missing: Missing | None, catalogue: Catalogue
) -> tuple[TableColumns, Missing, list[str]]:
    """Return the column roles, the missing-value policy, and notes on what was detected.

    Raises:
        DataError: no column looks like labels.
    """
    by_key = {name.casefold(): name for name in table.names}
    benign, notes = columns.benign, list[str]()
    label = columns.label
    ignore = columns.ignore
    for entry in catalogue:
        entry_label = by_key.get(entry.label.casefold())
        if entry_label is None or not entry.fits(table.names) or label not in (None, entry_label):
            continue
        if _has_benign(table, entry_label, benign or entry.benign):
            label, benign, missing = entry_label, benign or entry.benign, missing or entry.missing
            ignore = ignore or tuple(
                by_key[k] for k in map(str.casefold, entry.ignore) if k in by_key
            )
            notes.append(f"recognised as {entry.title}")
            break
    benign = benign or DEFAULT_BENIGN
    if label is None:
        likely = [by_key[name] for name in LABELS if name in by_key]
        texts = [name for name in table.names if table.types[name] == "VARCHAR"]
        text_labels = [name for name in benign if not name.isdecimal()]  # any column can contain 0
        candidates = [name for name in likely if _has_benign(table, name, benign)]
        candidates += [name for name in texts[::-1] if _has_benign(table, name, text_labels)]
        label = next(iter([*candidates, *likely]), None)
        if label is None:
            known = ", ".join(table.names[:12])
            raise DataError(
                f"{table.path}: no label column found. Set traffic.columns.label, and "
                f"traffic.columns.benign to the labels of benign flows. Columns: {known}"
            )
    if columns.label is None:
        notes.append(f"labels: {label}; benign: {', '.join(name or '(empty)' for name in benign)}")
    return (
        columns.model_copy(update={"label": label, "benign": benign, "ignore": ignore}),
        missing or "drop",
        notes,
    )


def _has_benign(table: Table, name: str, benign: Sequence[str]) -> bool:
    _, found = table.categories(name)
    return any(is_among(label_key(each), [label_key(b) for b in benign]) for each in found)


def label_key(label: str) -> str:
    """Normalise a label for comparison: case-folded and stripped."""
    return label.strip().casefold()


def is_among(key: str, patterns: Sequence[str]) -> bool:
    """Return whether a label matches any of the glob patterns.

    >>> is_among("flow=background-udp", ["normal", "flow=background*"])
    True
    """
    return any(fnmatchcase(key, pattern) for pattern in patterns)

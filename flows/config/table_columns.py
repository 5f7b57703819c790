"""Which key each column of a table of scenarios or draws sets, and to which values."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from quorumlab.flows.config.project_files import leaves
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.runs.derived import part_at
from quorumlab.sim_core.runs.point_maker import KEEP
from quorumlab.sim_core.text.messages import expect_known, listed, shown
from quorumlab.sim_core.user_models.detection.seeds import SEED_NAMES, SET_PER_REPLICATE

if TYPE_CHECKING:
    import pandas as pd

    from quorumlab.sim_core.tables.cells import Cells


def known_keys(config: ExperimentConfig, points: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the keys of a model's settings, with their values at the first point that has them."""
    base = config.model_part().model_dump(mode="json")
    found: dict[str, Any] = {}
    for point in points:
        values = base | dict(point)
        for key, value in leaves(values):
            found.setdefault(key, value)
            while "." in key:  # a list can be given whole
                key = key.rpartition(".")[0]
                whole = part_at(values, key)
                if isinstance(whole, list):
                    found.setdefault(key, whole)
    return found


def matches(name: str, known: Mapping[str, Any], *, is_exact: bool = False) -> list[str]:
    """Return the keys that a column may mean. A parameter comes before a setting of the same name.

    Unless `is_exact`, case and spaces count only if they decide between two keys.
    """
    if exact := [key for key in (f"parameters.{name}", name) if key in known][:1]:
        return exact
    has_parameters = any(key.startswith("parameters.") for key in known)
    keys = [key for key in known if key.startswith("parameters.") or not has_parameters]
    if (found := [key for key in keys if key.endswith(f".{name}")]) or is_exact:
        return found
    whole = [key for key in known if _folded(key) in (_folded(name), _folded(f"parameters.{name}"))]
    own = [key for key in whole if key in keys]
    return own or whole or [key for key in keys if _folded(key).endswith(f".{_folded(name)}")]


def _folded(name: str) -> str:
    return re.sub(r"[\s_-]+", "", name.lower())


def keys_of(names: Sequence[str], known: Mapping[str, Any], place: str) -> dict[str, str]:
    """Return the key that each column sets.

    Raises:
        ConfigurationError: a column sets none, or could set several.
    """
    keys: dict[str, str] = {}
    own = [key.removeprefix("parameters.") for key in known if key.startswith("parameters.")]
    for name in names:
        if not (found := matches(name, known)):
            if name.rpartition(".")[2].lower() in SEED_NAMES:
                raise ConfigurationError(SET_PER_REPLICATE, key=f"{place}, column {shown(name)}")
            if name.startswith("intervention."):
                raise ConfigurationError(
                    f"give it a value for empty cells too: {name}=VALUE",
                    key=f"{place}, column {shown(name)}",
                )
            expect_known("key", [name], own or list(known), f"{place}, column {shown(name)}")
        if len(found) > 1 or found[0] in keys.values():
            raise ConfigurationError(
                f"column {shown(name)} could be {listed(found)}, or repeats another. Write one full key",
                key=place,
            )
        keys[name] = found[0]
    if not keys:
        raise ConfigurationError(
            "it has no column with a key or the name of a parameter", key=place
        )
    return keys


def values_of(cells: Cells, name: str, key: str, default: Any, source: str) -> list[Any]:
    """Return the cells of a column as values of the kind of the key's default.

    Raises:
        ConfigurationError: a cell is no such value, or its percent sign has two readings.
    """
    from quorumlab.sim_core.tables.numbers import TRUTH, numbers_of

    column: pd.Series[str] = cells.frame[name]
    is_number = isinstance(default, int | float) or (default is None and name in cells.numeric)
    try:
        if isinstance(default, list):
            return [json.loads(cell) if cell else KEEP for cell in column]
        if not is_number:
            return [cell or KEEP for cell in column]
        numbers = numbers_of(column, cells.decimal).tolist()
    except (UserError, ValueError) as error:
        reason = error.problem if isinstance(error, UserError) else error
        raise ConfigurationError(f"{source}, column {shown(name)}: {reason}. Correct it") from error
    _expect_shares(cells, name, key, default, numbers, source)
    values: list[Any] = []
    for row, cell, number in zip(column.index, column, numbers, strict=True):
        if cell and math.isnan(number):
            raise ConfigurationError(
                f"{source}: column {name!r} has {shown(cell)} in data row {row}. Give it a number"
            )
        if not cell:
            values.append(KEEP)
        elif isinstance(default, bool) or cell.lower() in TRUTH:
            values.append(bool(number))
        elif number.is_integer() and not isinstance(default, float):
            values.append(int(cell) if cell.isdecimal() else int(number))
        else:
            values.append(number)
    return values


def _expect_shares(
    cells: Cells, name: str, key: str, default: Any, numbers: Sequence[float], source: str
) -> None:
    """Refuse percent signs if the key counts in percent: by its default, or else by its name."""
    from quorumlab.sim_core.tables.numbers import percent_in

    pairs = zip(cells.frame[name], numbers, strict=True)
    if not (sizes := [abs(number) for cell, number in pairs if cell.endswith("%") and number]):
        return
    size = abs(default) if isinstance(default, int | float) else 0
    is_named = bool(re.search("percent|pct", key.lower()))
    if size > max(1, 10 * max(sizes)) or (is_named and not 0 < size < 1):
        why = f"its default is {default:g}" if size else "it seems to count in percent"
        raise ConfigurationError(
            f"{source}, column {shown(name)}: {percent_in(cells.frame[name], cells.decimal)}, but {why}. "
            "Remove the percent signs, and write the values as the model takes them"
        )


def reading_of(
    cells: Cells,
    keys: Mapping[str, str],
    known: Mapping[str, Any],
    row: str,
    label: str | None = None,
) -> str:
    """Say how a table was read. `row` is what one of its rows is, and `label` the column that names them."""
    from quorumlab.sim_core.tables.numbers import percent_in

    n = len(cells.frame)
    own = [name for name, key in keys.items() if key in (name, f"parameters.{name}")]
    size = f"1 {row}" if n == 1 else f"{n:,} {row}s"
    parts = [f"{size} of {listed(own)}" if own else size]
    if others := [f"{name} sets {key}" for name, key in keys.items() if name not in own]:
        parts.append(listed(others))
    if label:
        parts.append(f"named by the column {label}")
    for name, key in keys.items():
        if not isinstance(known.get(key), str | list) and name in cells.numeric:
            example = percent_in(cells.frame[name], cells.decimal)
            if example:
                parts.append(f"in {name}, {example}")
    if unused := [
        name for name in cells.names if name not in (*keys, label) and cells.frame[name].any()
    ]:
        parts.append(f"columns left out: {listed(unused)}")
    return "; ".join([*parts, *cells.how])

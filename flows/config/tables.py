"""Read the tables that a configuration names: scenarios, and draws of uncertain inputs."""

from __future__ import annotations

import json
import math
import re
import tempfile
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.flows.config.project_files import leaves
from quorumlab.flows.config.search_path import groups
from quorumlab.flows.config.table_files import cells_of_setting
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import TableDesign
from quorumlab.sim_core.config.uncertainty import MAX_TABLE_CHARACTERS
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.folders.project import project_folder
from quorumlab.sim_core.folders.workspace import Workspace
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.methods.calibration.wording import POSTERIOR
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.methods.conclusion import NO_FIT, inherited_warnings, stored_findings
from quorumlab.sim_core.models.external.detection.seeds import SEED_NAMES, SET_PER_REPLICATE
from quorumlab.sim_core.runs.draws import part_at
from quorumlab.sim_core.runs.point_maker import KEEP
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.escaping import csv_lines
from quorumlab.sim_core.text.messages import expect_known, listed, shown

if TYPE_CHECKING:
    import pandas as pd

    from quorumlab.sim_core.analysis.tables.cells import Cells

LABELS = ("label", "scenario", "name", "point")
NO_KEYS = re.compile(
    r"Unnamed: 0|\.?(draw|chain|iteration|sample)|\w+__|(note|comment|remark|description)s?",
    re.IGNORECASE,
)
"""Columns that samplers and people add. They are left out, unless the model has such a key."""


def with_table_of_draws(
    config: ExperimentConfig, points: Sequence[Mapping[str, Any]]
) -> ExperimentConfig:
    """Return a configuration with the content of `uncertainty.table`, given the settings of its points.

    Raises:
        UserError: it cannot be read, a column is no key, or a cell is empty.
    """
    settings, place = config.uncertainty, "uncertainty.table"
    if settings.table is None:
        return config
    cells, warnings = _draws(settings.table, config.workspace, place)
    known = _keys(config, points)
    names = [n for n in cells.names if _matches(n, known) or not NO_KEYS.fullmatch(n)]
    columns, n_characters = {}, 0
    for name, key in _keys_of(names, known, f"{place}={settings.table}").items():
        values = _values(cells, name, known.get(key), settings.table)
        if KEEP in values:
            row = cells.frame.index[values.index(KEEP)]
            raise ConfigurationError(
                f"{settings.table}: column {name!r} has no value in data row {row}. Fill it in, or remove the row"
            )
        columns[key] = values
        n_characters += len(json.dumps({key: values}, separators=(",", ":")))
        if n_characters > MAX_TABLE_CHARACTERS:
            raise ConfigurationError(
                f"{settings.table}: its values have more than {MAX_TABLE_CHARACTERS:,} characters. "
                "Save fewer rows",
                key=place,
            )
    if both := sorted(columns.keys() & settings.factors.keys()):
        raise ConfigurationError(
            f"{listed(both)} is both in factors and in {settings.table}. Remove one",
            key="uncertainty",
        )
    content = json.dumps(columns, separators=(",", ":"))
    filled = {"content": content, "warnings": [each.to_json() for each in warnings]}
    return config.with_settings({"uncertainty": settings.model_dump() | filled})


def with_state_of_fit(config: ExperimentConfig) -> ExperimentConfig:
    """Return a stored configuration, with a warning while the calibration of its draws has no fit."""
    settings = config.uncertainty
    if settings.table is None:
        return config
    name, fit = _calibration(settings.table, config.workspace)
    if fit is None:
        return config
    kept = [each for each in settings.warnings if each["code"] != NO_FIT]
    new = [each.to_json() for each in inherited_warnings(fit, name) if each.code == NO_FIT]
    return config.with_settings({"uncertainty": settings.model_dump() | {"warnings": kept + new}})


def _calibration(table: str, workspace: Path) -> tuple[str, Findings | None]:
    """Return the name and the findings of the experiment that a table of draws comes from, if any."""
    file = project_folder() / Path(table).expanduser()
    folder = Workspace(workspace.expanduser().absolute())
    owner = file.resolve().parent.name
    if file.name == POSTERIOR and file.resolve().parent == folder.experiment(owner).resolve():
        return owner, _fit_of(owner, folder)
    return table, None if file.is_file() else _fit_of(table, folder)


def _draws(name: str, workspace: Path, place: str) -> tuple[Cells, list[Doubt]]:
    """Return the draws of a file or a calibration, and the warnings of the calibration."""
    file = project_folder() / Path(name).expanduser()
    owner, fit = _calibration(name, workspace)
    if file.is_file():
        return cells_of_setting(place, file), inherited_warnings(fit, owner) if fit else []
    if fit is None or fit.draws is None:
        raise ConfigurationError(
            f"there is no file {file}, and no finished calibration {shown(name)} in the workspace",
            key=place,
        )
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as temporary:
        # Read as any table, so that its values get the same types.
        file = Path(temporary, POSTERIOR)
        file.write_text("".join(csv_lines(fit.draws)), "utf-8", newline="")
        return cells_of_setting(place, file), inherited_warnings(fit, owner)


def _fit_of(name: str, workspace: Workspace) -> Findings | None:
    if not workspace.has_ledger:
        return None
    with opened(workspace.folder) as (_, ledger):
        experiment = ledger.experiment(name)
        return None if experiment is None else stored_findings(ledger, experiment)[0]


def scenarios_of(
    design: TableDesign, config: ExperimentConfig
) -> tuple[list[str], list[tuple[Any, ...]], list[str]]:
    """Return the keys of a table of scenarios, its rows, and their labels if it has any.

    Raises:
        UserError: it cannot be read, a column is no key, or a label is missing or repeated.
    """
    cells, known = _scenario_cells(design, config), _keys(config, [{}])
    known |= {group: "" for group in groups() if group in type(config).settings.model_fields}
    unknown = [name for name in cells.names if not _matches(name, known)]
    named = [name for name in unknown if name.lower() in LABELS]
    first = [name for name in unknown if name == cells.names[0] and name not in cells.numeric]
    label = next(iter([*named, *first]), None)
    names = [
        name
        for name in cells.names
        if name != label and not (name in unknown and NO_KEYS.fullmatch(name))
    ]
    keys = _keys_of(names, known, f"design.path={design.path}")
    columns = [_values(cells, name, known.get(key), design.path) for name, key in keys.items()]
    labels = [] if label is None else [" ".join(text.split()) for text in cells.frame[label]]
    counts = Counter(labels)
    for row, text in zip(cells.frame.index, labels, strict=False):
        if not text or counts[text] > 1:
            what = f"the label {shown(text)} of another row" if text else "no label"
            raise ConfigurationError(f"{design.path}: data row {row} has {what}. Give it its own")
    return list(keys.values()), list(zip(*columns, strict=True)), labels


def _scenario_cells(design: TableDesign, config: ExperimentConfig) -> Cells:
    n_each, limit = method_of(config).most_replicates, config.limits.max_runs
    return cells_of_setting(
        "design.path",
        project_folder() / Path(design.path).expanduser(),
        design.sheet,
        max_rows=max(1, limit // n_each),
        if_too_long=f"With {n_each:,} per row, the runs exceed limits.max_runs={limit}. "
        "Raise that limit, or save fewer rows",
    )


def _keys(config: ExperimentConfig, points: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the keys of a model's settings, with their values at the first point that has them."""
    base = config.model_part().model_dump(mode="json")
    found: dict[str, Any] = {}
    for point in points:
        values = base | dict(point)
        for key, value in leaves(values):
            found.setdefault(key, value)
            while "." in key:  # a list can be given whole
                key = key.rpartition(".")[0]
                if isinstance(whole := part_at(values, key), list):
                    found.setdefault(key, whole)
    return found


def _matches(name: str, known: Mapping[str, Any]) -> list[str]:
    """Return the keys that a column may mean. A parameter comes before a setting of the same name."""
    if exact := [key for key in (f"parameters.{name}", name) if key in known][:1]:
        return exact
    has_parameters = any(key.startswith("parameters.") for key in known)
    keys = (key for key in known if key.startswith("parameters.") or not has_parameters)
    return [key for key in keys if key.endswith(f".{name}")]


def _keys_of(names: Sequence[str], known: Mapping[str, Any], place: str) -> dict[str, str]:
    keys: dict[str, str] = {}
    own = [key.removeprefix("parameters.") for key in known if key.startswith("parameters.")]
    for name in names:
        if not (found := _matches(name, known)):
            if name.rpartition(".")[2].lower() in SEED_NAMES:
                raise ConfigurationError(SET_PER_REPLICATE, key=f"{place}, column {shown(name)}")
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


def _values(cells: Cells, name: str, default: Any, source: str) -> list[Any]:
    """Return the cells of a column as values of the kind of the key's default."""
    from quorumlab.sim_core.analysis.tables.numbers import TRUTH, numbers_of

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
    values: list[Any] = []
    for row, cell, number in zip(column.index, column, numbers, strict=True):
        if cell and not math.isfinite(number):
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

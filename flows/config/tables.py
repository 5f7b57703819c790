"""Read the tables that a configuration names: scenarios, and draws of uncertain inputs."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from quorumlab.flows.config.search_path import groups
from quorumlab.flows.config.table_columns import (
    keys_of,
    known_keys,
    matches,
    new_keys,
    reading_of,
    values_of,
)
from quorumlab.flows.config.table_files import cells_of_setting
from quorumlab.flows.config.table_totals import without_totals
from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.methods.choice import planner_of
from quorumlab.sim_core.methods.conclusion import NO_FIT, inherited_warnings, stored_findings
from quorumlab.sim_core.runs.point_maker import KEEP
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.settings.design import TableDesign
from quorumlab.sim_core.settings.uncertainty import MAX_TABLE_CHARACTERS
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.escaping import csv_lines
from quorumlab.sim_core.text.messages import listed, shown

if TYPE_CHECKING:
    from quorumlab.sim_core.tables.cells import Cells

LABELS = ("label", "scenario", "name", "point")
COUNTERS = r"Unnamed: 0|\.?(draw|chain|iteration|sample)|id|index|row(names?)?|n[or]\.?|number|#"
NO_KEYS = re.compile(rf"{COUNTERS}|\w+__|(note|comment|remark|description)s?", re.IGNORECASE)
"""Matches columns that samplers or people often add to a table.

Such a column is ignored unless the model has a key of that name.
"""
FOOTNOTE = re.compile(r"(sources?|notes?|quelle) ?:.*|\*.*|`{3,}", re.IGNORECASE)


class Scenarios(NamedTuple):
    """The content of a table of scenarios."""

    keys: list[str]
    rows: list[tuple[Any, ...]]
    labels: list[str]
    """The label of each row. Empty if the table has no label column."""
    reading: str
    """A description of how the table was read."""


def with_table_of_draws(
    config: ExperimentConfig, points: Sequence[Mapping[str, Any]]
) -> ExperimentConfig:
    """Return the configuration, adding the draws from the table that `uncertainty.table` names.

    Args:
        config: The base configuration.
        points: The settings of each point. Columns may set any key that one of the points has.

    Raises:
        UserError: the table cannot be read, a column matches no key, or a cell is empty.
    """
    settings = config.uncertainty
    place = "uncertainty.table"
    if settings.table is None:
        return config
    cells, warnings = _read_draws(settings.table, config.workspace, place)
    known = known_keys(config, points)
    names = [n for n in cells.names if matches(n, known) or not _is_auxiliary_column(cells, n)]
    keys = keys_of(names, known, f"{place}={settings.table}")
    cells = cells.without_remarks(
        _summary_rows(cells, {n: known.get(key) for n, key in keys.items()})
    )
    cells = without_totals(cells, names)
    columns = {}
    n_characters = 0
    for name, key in keys.items():
        values = values_of(cells, name, key, known.get(key), settings.table)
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
    if duplicates := sorted(columns.keys() & settings.factors.keys()):
        raise ConfigurationError(
            f"{listed(duplicates)} is both in factors and in {settings.table}. Remove one",
            key="uncertainty",
        )
    content = json.dumps(columns, separators=(",", ":"))
    # The warnings of a calibration are stored with its draws, because the calibration may be
    # extended or deleted later.
    filled = {"content": content, "warnings": [warning.to_json() for warning in warnings]}
    filled["reading"] = reading_of(cells, keys, known, "draw")
    return config.with_settings({"uncertainty": settings.model_dump() | filled})


def keys_set_by_tables(config: ExperimentConfig, workspace: Path) -> list[str]:
    """Return the keys that may be set by a column in the table of scenarios or of draws.

    Raises:
        UserError: a table cannot be read.
    """
    names: list[str] = []
    if isinstance(config.design, TableDesign):
        names += _scenario_cells(config.design, config).names
    if config.uncertainty.table is not None:
        names += _read_draws(config.uncertainty.table, workspace, "uncertainty.table")[0].names
    known = known_keys(config, [{}])
    return [key for name in names for key in matches(name, known)]


def _is_auxiliary_column(cells: Cells, name: str) -> bool:
    is_empty = name.startswith("Unnamed: ") and not cells.frame[name].any()
    return is_empty or bool(NO_KEYS.fullmatch(name))


def _summary_rows(cells: Cells, defaults: Mapping[str, Any]) -> list[int]:
    """Return the rows that are not draws: they have a word such as `Mean` in place of a number."""
    from quorumlab.sim_core.tables.numbers import is_number  # imports pandas

    row_numbers = set[int]()
    for name in cells.names:
        is_counter = name not in defaults and re.fullmatch(COUNTERS, name, re.IGNORECASE)
        if is_counter and name in cells.numeric:
            is_word = cells.frame[name].map(
                lambda c: bool(c) and (c[-1] == "%" or not is_number(c))
            )
            row_numbers.update(cells.frame.index[is_word])
    for number in cells.restored:
        row = cells.row(number)
        name, cell = next(pair for pair in row.items() if pair[1])
        is_value = name in defaults and name not in cells.numeric and not is_number(cell)
        is_whole_row = all(row[name] for name in defaults)
        row_numbers.update(() if is_value and is_whole_row else [number])
    return sorted(row_numbers)


def with_state_of_fit(config: ExperimentConfig) -> ExperimentConfig:
    """Refresh the "no fit" warning in a stored configuration whose draws come from a calibration.

    The warning is added or removed according to the calibration's current findings.
    """
    settings = config.uncertainty
    if settings.table is None:
        return config
    name, fit = _source_calibration(settings.table, config.workspace)
    if fit is None:
        return config
    kept = [warning for warning in settings.warnings if warning["code"] != NO_FIT]
    new = [warning.to_json() for warning in inherited_warnings(fit, name) if warning.code == NO_FIT]
    return config.with_settings({"uncertainty": settings.model_dump() | {"warnings": kept + new}})


def _source_calibration(table: str, workspace: Path) -> tuple[str, Findings | None]:
    """If a table of draws comes from an experiment, return that experiment's name and findings."""
    file = project_folder() / Path(table).expanduser()
    folder = Workspace(workspace.expanduser().absolute())
    owner = file.resolve().parent.name
    from quorumlab.sim_core.methods.calibration.wording import POSTERIOR

    if file.name == POSTERIOR and file.resolve().parent == folder.experiment(owner).resolve():
        return owner, _fit_of(owner, folder)
    return table, None if file.is_file() else _fit_of(table, folder)


def _read_draws(name: str, workspace: Path, place: str) -> tuple[Cells, list[Doubt]]:
    """Return the draws from a file or a calibration, together with any calibration warnings."""
    file = project_folder() / Path(name).expanduser()
    owner, fit = _source_calibration(name, workspace)
    if file.is_file():
        return cells_of_setting(place, file), inherited_warnings(fit, owner) if fit else []
    if fit is None or fit.draws is None:
        raise ConfigurationError(
            f"there is no file {file}, and no finished calibration {shown(name)} in the workspace",
            key=place,
        )
    with TemporaryFolder() as temporary:
        from quorumlab.sim_core.methods.calibration.wording import POSTERIOR

        # Read the draws like any other table, so that the values get the same types.
        file = Path(temporary, POSTERIOR)
        file.write_text("".join(csv_lines(fit.draws)), "utf-8", newline="")
        return cells_of_setting(place, file), inherited_warnings(fit, owner)


def _fit_of(name: str, workspace: Workspace) -> Findings | None:
    if not workspace.has_ledger:
        return None
    with opened(workspace.folder) as (_, ledger):
        experiment = ledger.experiment(name)
        return None if experiment is None else stored_findings(ledger, experiment)[0]


def scenarios_of(design: TableDesign, config: ExperimentConfig) -> Scenarios:
    """Return the content of a table of scenarios.

    Raises:
        UserError: the table cannot be read, a column matches no key, or a label is missing or
            repeated.
    """
    cells = _scenario_cells(design, config)
    known = known_keys(config, [{}])
    known |= {group: "" for group in groups() if group in type(config).settings.model_fields}
    # Like an override, a column may set a parameter that has no value yet.
    unmatched = [name for name in cells.names if not matches(name, known)]
    known |= {key: None for name in unmatched for key in new_keys(name, known)}
    cells = cells.without_remarks([n for n in cells.restored if _is_footnote(cells, n)])
    label = _label_column(cells, known, design.path)
    names = [
        n
        for n in cells.names
        if n != label and (matches(n, known) or not _is_auxiliary_column(cells, n))
    ]
    try:
        keys = keys_of(names, known, f"design.path={design.path}")
    except ConfigurationError as error:
        if error.code not in ("unknown-key", "misspelt-key"):
            raise
        advice = _how_to_keep(cells, error.subjects[0], known, label)
        raise ConfigurationError(
            error, code=error.code, subjects=error.subjects, advice=advice
        ) from error
    cells = without_totals(cells, names)
    columns = [values_of(cells, n, key, known.get(key), design.path) for n, key in keys.items()]
    labels = [] if label is None else [" ".join(text.split()) for text in cells.frame[label]]
    counts = Counter(labels)
    for row, text in zip(cells.frame.index, labels, strict=False):
        if not text or counts[text] > 1:
            problem = f"the label {shown(text)} of another row" if text else "no label"
            raise ConfigurationError(
                f"{design.path}: data row {row} has {problem}. Give each row a unique label"
            )
    reading = reading_of(cells, keys, known, "scenario", label)
    return Scenarios(list(keys.values()), list(zip(*columns, strict=True)), labels, reading)


def _how_to_keep(cells: Cells, name: str, known: Mapping[str, Any], label: str | None) -> str:
    """Return advice for a column such as `scenario_id`, which is not meant to set a key."""
    column = cells.frame[name]
    if label is None and column.all() and column.is_unique:
        purpose = "names the rows"
        headings = ["scenario", *LABELS]
    else:
        purpose = "only describes the rows"
        headings = ["note", "comment", "remark", "description"]
    taken = {each.lower() for each in cells.names}
    free = [each for each in headings if each not in taken and not matches(each, known)]
    remedy = f"rename it to `{free[0]}`" if free else "remove it"
    return f"If the column {purpose}, {remedy}"


def with_reading_of_scenarios(
    config: ExperimentConfig, first: ExperimentConfig
) -> ExperimentConfig:
    """Return the configuration with a description of how its table of scenarios is read.

    Args:
        config: The base configuration.
        first: The configuration of the sweep's first point. The columns must match its keys.
    """
    design = config.design
    if not isinstance(design, TableDesign):
        return config
    filled = design.model_copy(update={"reading": scenarios_of(design, first).reading})
    return config.model_copy(update={"design": filled})


def _is_footnote(cells: Cells, number: int) -> bool:
    """Return whether a trailing row is a footnote. `table_totals.py` handles rows like `Total`."""
    first, *rest = filter(None, cells.row(number).values())
    return not rest and bool(FOOTNOTE.fullmatch(first))


def _label_column(cells: Cells, known: Mapping[str, Any], path: str) -> str | None:
    """Return the column that names the rows.

    Raises:
        ConfigurationError: the column could equally well set a parameter.
    """
    exact = {key for name in cells.names for key in matches(name, known, is_exact=True)}
    filled = [name for name in cells.names if cells.frame[name].any()]
    unmatched = [name for name in filled if not matches(name, known, is_exact=True)]
    first = next(
        (n for n in filled if n not in cells.numeric or not _is_auxiliary_column(cells, n)), None
    )
    named = [name for name in unmatched if name.lower() in LABELS]
    for name in [*named, *(n for n in unmatched if n == first and n not in cells.numeric)]:
        keys = [key for key in matches(name, known) if key not in exact]
        if keys and name in cells.numeric and not isinstance(known[keys[0]], str):
            continue
        if not keys or not isinstance(known[keys[0]], str | None):
            return name
        # If the column contained the key's default value, it would clearly be meant to set that
        # key.
        if known[keys[0]] not in set(cells.frame[name]):
            raise ConfigurationError(
                f"{path}: column {shown(name)} could set {keys[0]}, or only name the rows. To set "
                f"that key, rename the column to {keys[0].removeprefix('parameters.')}. To name "
                "the rows, rename it to `label`"
            )
    return None


def _scenario_cells(design: TableDesign, config: ExperimentConfig) -> Cells:
    n_each = planner_of(config).most_replicates
    limit = config.limits.max_runs
    return cells_of_setting(
        "design.path",
        project_folder() / Path(design.path).expanduser(),
        design.sheet,
        max_rows=max(1, limit // n_each),
        if_too_long=f"With {n_each:,} per row, the runs exceed limits.max_runs={limit}. "
        "Raise that limit, or save fewer rows",
    )

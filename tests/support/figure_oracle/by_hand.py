"""Run a study in a plain loop."""

import math
from dataclasses import dataclass

from tests.support.figure_oracle.models import source_of
from tests.support.figure_oracle.studies import points_of, resolved


@dataclass(frozen=True, eq=False)
class Cell:
    """A point as a member of one part. A point that two parts share gives two cells."""

    values: dict
    """The value or formula of each factor, and `part`."""
    parameters: dict
    runs: tuple
    """For each seed, the results by name, or None if the run has failed or lacks the row. A series is a list,
    whose index is the step."""
    after_end: str

    def key(self, names):
        return tuple(self.values[name] for name in names)


def run_by_hand(study):
    """Return the cells of a study."""
    module = {}
    exec(source_of(study), module)
    members = [
        (part, point)
        for part, grid in study.parts.items()
        for point in points_of(grid, study.defaults)
    ]
    factors = [name for name in study.defaults if len({point[name] for _, point in members}) > 1]
    return [
        Cell(
            values={name: point[name] for name in factors} | {"part": part},
            parameters=resolved(point),
            runs=tuple(_run(module["model"], resolved(point), seed, study) for seed in study.seeds),
            after_end=study.after_end,
        )
        for part, point in members
    ]


def factors_of(cells):
    return [name for name in cells[0].values if name != "part"]


def _run(model, parameters, seed, study):
    if (parameters, seed) in study.lacking:
        return None
    try:
        made = model(**parameters, seed=seed)
    except ValueError:
        return None
    if study.shape != "stepper":
        return _flat(made)
    rows = []
    while made.running and len(rows) < study.length:
        made.step()
        rows.append(made.metrics())
    # The model records no initial state, so it has no value at step 0.
    return {name: [math.nan, *(row[name] for row in rows)] for name in rows[0]}


def _flat(results):
    flat = {}
    for name, value in results.items():
        if isinstance(value, list) and isinstance(value[0], dict):
            flat |= {f"{name}.{column}": [row[column] for row in value] for column in value[0]}
        else:
            flat[name] = value
    return flat

"""Write a figure's caption, which holds the heading and notes that a paper's picture omits."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from quorumlab.sim_core.figures.tables.table import FigureTable

OF_ONE_RUN = re.compile(r"^(line: )?means?; runs per point: 1(?=;|$)")


def caption_of(tables: Sequence[FigureTable]) -> str:
    """Return the caption of a figure, given the table of each of its outcomes.

    An example is "Mean wait (min) against Arrival rate, for each Servers. Mean with 95 % interval; runs
    per point: 10."
    """
    sentences = [_what(tables)]
    notes = [
        [*map(_without_mean_of_one, table.notes), *_on_scales(table), *_on_threshold(table)]
        for table in tables
    ]
    shared = [note for note in notes[0] if all(note in table_notes for table_notes in notes)]
    sentences += shared
    for table, table_notes in zip(tables, notes, strict=True):
        rest = [note for note in table_notes if note not in shared]
        if rest:
            sentences.append(f"for {_quantities(table).rstrip(',')}: {'; '.join(rest)}")
    return " ".join(f"{_capitalised(sentence).rstrip('.,')}." for sentence in sentences)


def _without_mean_of_one(note: str) -> str:
    return OF_ONE_RUN.sub("one run of each point", note)


def _what(tables: Sequence[FigureTable]) -> str:
    first = tables[0]
    arrangement = first.arrangement
    factors = arrangement.layout.factors
    words = _joined(map(_quantities, tables))
    across = [] if arrangement.x is None else [factors[arrangement.x].heading]
    if not across and first.x_axis is not None and not first.is_distribution:
        across = [first.x_axis.full_name]
    groups = [] if arrangement.color is None else [arrangement.color.heading]
    if first.kind in ("map", "phases"):
        across += groups
        groups = []
    if any(across):
        words += f" against {_joined(across)}"
    if any(groups):
        words = f"{words.rstrip(',')}, by {_joined(groups)}"
    panels = _joined(factors[axis].heading for axis in arrangement.panels)
    return f"{words.rstrip(',')}, in panels by {panels}" if panels else words


def _quantities(table: FigureTable) -> str:
    axis = table.x_axis if table.is_distribution else table.y_axis
    assert axis is not None
    theories = [entry.label for entry in table.entries if entry.is_theory]
    results = [entry.label for entry in table.entries if not entry.is_theory]
    if theories and len(results) == 1 and axis.is_titled and f" {results[0]} " in f" {axis.name} ":
        return _joined([axis.name, *theories])  # the axis is named after the result
    if table.quantities and axis.is_titled and table.kind != "phases":
        return f"{axis.name}, for {table.quantities},"
    return table.quantities or axis.full_name


def _on_threshold(table: FigureTable) -> list[str]:
    if table.crossings:
        marks = sorted(
            {"dotted lines" if m.level is None else "white diamonds" for m in table.crossings}
        )
        levels = sorted({mark.level for mark in table.crossings if mark.level is not None})
        places = [f"the mean passes {_joined(f'{level:g}' for level in levels)}"] if levels else []
        places += ["two curves cross"] if "dotted lines" in marks else []
        notes = [f"{_joined(marks)} mark where {' and where '.join(places)}, with 95 % intervals"]
        if any(mark.has_further_runs for mark in table.crossings):
            notes.append("these marks also use further runs near them, which are not drawn")
        return notes
    if table.threshold is None:
        return []
    return [f"the white line divides the cells above {table.threshold:g} from the others"]


def _on_scales(table: FigureTable) -> list[str]:
    axes = {"colour scale": table.y_axis}
    if table.kind not in ("map", "phases"):
        axes = {"vertical axis": table.y_axis}
        if table.x_axis is not None and table.kind != "columns":
            axes = {"horizontal axis": table.x_axis, **axes}
    elif table.contours is not None and table.x_axis is not None:
        axes |= {"horizontal axis": table.x_axis, "vertical axis": table.contours.rows_axis}
    clauses = [
        f"the {name} is logarithmic" + (", but linear near 0" if axis.scale == "symlog" else "")
        for name, axis in axes.items()
        if axis.scale != "linear"
    ]
    are_both = [axis.scale for axis in axes.values()] == ["log", "log"]
    return ["both axes are logarithmic"] if are_both else clauses


def _joined(words: Iterable[str]) -> str:
    *others, last = [*dict.fromkeys(filter(None, words))] or [""]
    return f"{', '.join(others)} and {last}" if others else last


def _capitalised(sentence: str) -> str:
    """Capitalise a sentence, unless it starts with a definition or a symbol such as `p` or `pH`."""
    first, _, rest = sentence.partition(" ")
    is_word = first.rstrip(",:;").isalpha() and first.isascii() and first.islower()
    is_symbol = (len(first) == 1 and first != "a") or rest.startswith("= ")
    return sentence[0].upper() + sentence[1:] if is_word and not is_symbol else sentence

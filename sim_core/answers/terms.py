"""Strings in a table that name a factor, a value, a point or a result, so that a reader can get titles.

One table serves two kinds of output. The terminal and Prefect show the names from the code, which users type
and programs look up. The report and `paper/` show the study's titles (`words.py`). So a table marks each name
as a `Term`. A term is an ordinary string for the first kind, and `with_titles` rewords it for the second:

    title = phrase("Sensitivity of {}", result_term("wait"))     "Sensitivity of wait"
    with `titles: {wait: Waiting time $W$}`                      "Sensitivity of Waiting time W"

A term without a title stays as it is, except that a factor gets its short name. Any operation on a term gives
a plain string, so join terms with `phrase`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Any

from quorumlab.sim_core.answers.point_words import PointWords
from quorumlab.sim_core.answers.tables import ReportTable
from quorumlab.sim_core.figures.words import Words
from quorumlab.sim_core.inference.factors import Factor, PointResult, points_of
from quorumlab.sim_core.inference.sweeps.layout import layout_of
from quorumlab.sim_core.results.factor_names import FactorNames, names_of
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.runs.points.point_values import plain_name
from quorumlab.sim_core.text.math_titles import as_plain

MAX_IN_A_LABEL = 4
"""A point with more factors keeps its label."""


class Term(str):
    """A string that can be replaced by a title for readers."""

    __slots__ = ("titled",)
    titled: Callable[[Titles], str | None]
    """Returns that title, or None if the study has none."""


def _term(text: str, titled: Callable[..., str | None], /, **arguments: Any) -> str:
    term = Term(text)
    term.titled = partial(titled, **arguments)
    return term


def factor_term(key: str, text: str | None = None) -> str:
    """Return the term for a factor or an uncertain input. Its string is `text`, or else the key."""
    return _term(text or key, Titles.of_factor, name=plain_name(key), text=text)


def value_term(factor: Factor, value: Any, text: str | None = None) -> str:
    """Return the term for a value of a factor."""
    return _term(text or factor.text(value), Titles.of_value, factor=factor, value=value)


def point_term(label: str) -> str:
    """Return the term for a point."""
    return _term(label, Titles.of_point, label=label)


def result_term(name: str, text: str | None = None) -> str:
    """Return the term for an outcome or a series. Its string is `text`, or else the name."""
    return _term(text or name, Titles.of_result, name=name)


def phrase(form: str, *parts: str) -> str:
    """Return a term that has its parts in place of each `{}`."""
    return _term(form.format(*parts), Titles.of_phrase, form=form, parts=parts)


@dataclass(frozen=True)
class Titles:
    """Replaces the terms in tables about the given runs by titles."""

    records: Sequence[RunRecord]

    def with_titles(self, table: ReportTable) -> ReportTable:
        """Return a table with its terms replaced by their titles."""
        rows = [
            row._replace(name=self._shown(row.name), cells=list(map(self._shown, row.cells)))
            for row in table.rows
        ]
        heads = list(map(self._shown, table.heads))
        return table._replace(title=self._shown(table.title), heads=heads, rows=rows)

    def _shown(self, text: str) -> str:
        titled = text.titled(self) if isinstance(text, Term) else None
        return titled or str(text)

    def of_phrase(self, form: str, parts: Sequence[str]) -> str:
        """Return a phrase with the titles of its parts."""
        return form.format(*map(self._shown, parts))

    def of_factor(self, name: str, text: str | None = None) -> str:
        """Return the title of a factor, or else its short name, unless the table's `text` is shorter."""
        short = min(self._names.short(name), text or name, key=len)
        return _plain(self._words.title_of_factor(name)) or short

    def of_value(self, factor: Factor, value: Any) -> str | None:
        """Return the title of a factor's value."""
        return _plain(self._words.titles_of_values(factor).get(value))

    def of_result(self, name: str) -> str | None:
        """Return the title of an outcome or a series."""
        return _plain(self._words.title_of_result(name))

    def of_point(self, label: str) -> str | None:
        """Return the title of a named point, or the values of a swept one."""
        return self._of_points.get(label) or self._point_words.words(label)

    @cached_property
    def _point_words(self) -> PointWords:
        return PointWords.of(self.records)

    @cached_property
    def _names(self) -> FactorNames:
        return names_of(self.records)

    @cached_property
    def _examples(self) -> dict[str, RunRecord]:
        return {run.label: run for run in self.records}

    @cached_property
    def _words(self) -> Words:
        meanings = meanings_of(self.records)
        if not meanings.is_described_by_user:  # a model's own titles are for its charts
            meanings = replace(meanings, declared={})
        return Words(meanings, self._names)

    @cached_property
    def _of_points(self) -> dict[str, str]:
        meanings = self._words.meanings
        if not (meanings.titles or meanings.declared):
            return {}
        labels = list(self._examples)
        named = self._words.titles_of_values(Factor("point", tuple(labels)))
        swept_titles = self._of_swept_points(points_of(labels, self.records))
        return swept_titles | {label: as_plain(title) for label, title in named.items()}

    def _of_swept_points(self, points: Sequence[PointResult]) -> dict[str, str]:
        """Return words such as `Burnt, Rainfall 2` for labels such as `burnt_rain-2`."""
        layout = layout_of(points)
        if layout is None or layout.has_own_names or not layout.is_grid:
            return {}
        # The values of factors would lose the name of a part, and a shared point has several sets of them.
        has_hidden_parts = len({*layout.parts}) > 1 and layout.of_parts is None
        if has_hidden_parts or len(layout.labels) != len(points):
            return self._with_titles_of_parts(points)
        factors = [layout.factors[axis] for axis in layout.order_of_sweep]
        titles = list(map(self._words.titles_of_values, factors))
        has_titles = any(titles) or any(
            self._words.title_of_factor(factor.name) for factor in factors
        )
        if not has_titles or len(factors) > MAX_IN_A_LABEL:
            return {}
        columns = [
            self._of_values(factor, value_titles)
            for factor, value_titles in zip(factors, titles, strict=True)
        ]
        return {label: ", ".join(row) for label, *row in zip(layout.labels, *columns, strict=True)}

    def _of_values(self, factor: Factor, titles: dict[Any, str]) -> list[str]:
        """Return the words for the value of a factor at each point."""
        prefix = "" if factor.is_of_parts else f"{self.of_factor(factor.name)} "
        words = {
            level: _plain(titles.get(level)) or prefix + factor.text(level)
            for level in factor.levels
        }
        return [words[value] for value in factor.values]

    def _with_titles_of_parts(self, points: Sequence[PointResult]) -> dict[str, str]:
        """Return the labels that begin with a part that has a title, such as `Full grid, dose-2`."""
        parts = tuple(dict.fromkeys(part for point in points for part in point.parts))
        titles = self._words.titles_of_values(Factor(self._names.of_parts, parts))
        by_label = {}
        for point in points:
            for part in filter(titles.get, point.parts):
                if f"{point.label}_".startswith(f"{part}_"):
                    rest = point.label[len(part) + 1 :]
                    by_label[point.label] = ", ".join(filter(None, [as_plain(titles[part]), rest]))
        return by_label


def _plain(title: str | None) -> str | None:
    return None if title is None else as_plain(title)

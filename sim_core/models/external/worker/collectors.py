"""Read Mesa's DataCollectors as of the end of a step.

What a model collects after its agents have acted is taken as it is: it may reset counters next.
If it collects before they act, its reporters are asked again after the step. Where the source
leaves that open, the collected values count, with a warning if they are out of date.
"""

from __future__ import annotations

import copy
import csv
import inspect
import io
import random
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .generators import state_of
from .hooks import before_call, when_imported
from .protocol import WORKER, Values
from .report import Report, summarise
from .source import Position, position_of

POSITION = "_quorumlab_position"
"""Attribute of a collector: where in the step it last collected."""


def watch_collectors() -> None:
    """Let collectors note where in a step they are called."""
    when_imported(
        "mesa.datacollection", lambda module: before_call(module.DataCollector, "collect", _note)
    )


def _note(collector: Any, *_: Any, **__: Any) -> None:
    frame, positions = inspect.currentframe(), [Position()]
    while frame is not None:
        file, module = frame.f_code.co_filename, frame.f_globals.get("__name__", "")
        is_mesa = module.startswith("mesa.") and not module.startswith("mesa.examples")
        if file.startswith(WORKER) and frame.f_code.co_name == "step":
            setattr(collector, POSITION, tuple(map(any, zip(*positions))))
            return
        if not is_mesa and not file.startswith(WORKER):
            positions.append(position_of(file, frame.f_lineno))
        frame = frame.f_back


def collectors_of(model: Any) -> Values:
    """Return a model's collectors by attribute, also those in a dictionary or list."""
    found: dict[int, tuple[str, Any]] = {}
    usual = {"datacollector": getattr(model, "datacollector", None)}
    for name, value in {**usual, **getattr(model, "__dict__", {})}.items():
        parts = [(name, value)]
        if type(value) in (dict, list) and "collector" in name.lower():
            pairs = value.items() if isinstance(value, dict) else enumerate(value)
            parts = [(f"{name}.{key}", part) for key, part in pairs]
        for label, part in parts:
            if "model_vars" in getattr(part, "__dict__", ()):
                found.setdefault(id(part), (label, part))
    return dict(found.values())


def _agent_tables(collector: Any) -> Iterator[tuple[str, list[str], list[Any]]]:
    """Yield prefix, reporters and rows (step, agent, values) of the newest agent records."""
    if records := getattr(collector, "_agent_records", None):
        yield "", list(collector.agent_reporters), records[next(reversed(records))]
    if records := getattr(collector, "_agenttype_records", None):
        for kind, rows in records[next(reversed(records))].items():
            yield f"{kind.__name__}.", list(collector.agenttype_reporters[kind]), rows


def newest(collector: Any) -> Values:
    """Return what was last collected, with agent reporters as mean, minimum and maximum."""
    values = {name: series[-1] for name, series in collector.model_vars.items() if series}
    for prefix, names, rows in _agent_tables(collector):
        for column, name in enumerate(names, start=-len(names)):
            label = f"{prefix}{name}"
            label = f"agents.{label}" if label in values else label
            values[label] = summarise([row[column] for row in rows])
    return values


def _generators(model: Any) -> tuple[list[Any], list[Any]]:
    """Return the generators of `random` that a model may use, and its bit generators of NumPy."""
    held = [getattr(model, "random", None), *getattr(model, "__dict__", {}).values()]
    plain = [random, *(each for each in held if type(each) is random.Random)]
    return plain, [each.bit_generator for each in held if hasattr(type(each), "bit_generator")]


def random_state(model: Any) -> list[object]:
    """Return a value that changes whenever a model draws a random number."""
    plain, bits = _generators(model)
    of_numpy = state_of("numpy.random") if "numpy.random" in sys.modules else None
    return [of_numpy, *(each.getstate() for each in plain), *(repr(each.state) for each in bits)]


@contextmanager
def undisturbed(model: Any) -> Iterator[None]:
    """Undo what a block draws from a model's generators, and what it assigns to its attributes."""
    own = getattr(model, "__dict__", {})
    attributes, numpy = dict(own), sys.modules.get("numpy.random")
    plain, bits = _generators(model)
    states, bit_states = [each.getstate() for each in plain], [each.state for each in bits]
    numpy_state = numpy.get_state() if numpy else None
    try:
        yield
    finally:
        own.clear()
        own.update(attributes)
        for generator, state in zip(plain, states):
            generator.setstate(state)
        for generator, state in zip(bits, bit_states):
            generator.state = state
        if numpy:
            numpy.set_state(numpy_state)


class Collector:
    """One DataCollector of a model."""

    def __init__(self, name: str, collector: Any, model: Any, report: Report) -> None:
        self.name, self.collector, self.model, self.report = name, collector, model, report
        self.size = 0
        self.current: Any = None
        """The collector, or a copy, with the values of the last step. None if it has none."""
        self.may_have_changed = False

    def before_step(self) -> None:
        """Remember how much has been collected."""
        self.size = self._size()
        vars(self.collector).pop(POSITION, None)

    def _size(self) -> int:
        records = getattr(self.collector, "_agent_records", ())
        return sum(map(len, self.collector.model_vars.values())) + len(records)

    def after_step(self) -> Values:
        """Return the values at the end of the step, or none if the model did not collect in it."""
        noted, previous = vars(self.collector).pop(POSITION, None), self.current
        if noted is None and self._size() == self.size:
            self.current = None
            return {}
        position = Position(*noted or ())
        is_first = position.is_step and position.works_after and not position.works_before
        is_early = is_first or (position.agents_act_after and not position.calls_before)
        self.may_have_changed = position.works_after and not is_early
        if is_first and previous not in (None, self.collector):
            self._expect_same(
                previous,
                "{} differed when it was read twice. If its reporter changes the model, "
                "results are affected: collect at the end of step(), where it is read once.",
            )
        self.current = self._collect_now() if is_early else self.collector
        return newest(self.current)

    def final(self) -> Values:
        """Return the values at the end of the run, and keep the collector's tables."""
        if self.current is None:
            self.current = self._collect_now()
        elif self.may_have_changed:
            self._expect_same(
                self._collect_now(),
                "{} is as the model collected it, and changed later in the step.",
            )
        folder = "" if self.name == "datacollector" else f"{self.name}."
        for prefix, names, rows in _agent_tables(self.current):
            self._keep(f"{folder}{prefix}agents", ["Step", "AgentID", *names], rows)
        for name, columns in getattr(self.collector, "tables", {}).items():
            self._keep(f"{folder}table.{name}", list(columns), zip(*columns.values()))
        return newest(self.current)

    def _keep(self, name: str, header: list[str], rows: Any) -> None:
        text = io.StringIO()
        csv.writer(text).writerows([header, *rows])
        self.report.tables[f"{name.replace('/', '_')}.csv"] = text.getvalue()

    def _expect_same(self, other: Any, warning: str) -> None:
        ours, theirs = (Report().flatten(newest(each)) for each in (other, self.collector))
        for name in theirs:
            if repr(ours.get(name)) != repr(theirs[name]):
                self.report.warn(warning.format(name))

    def _collect_now(self) -> Any:
        """Return a copy of the collector that has collected once."""
        spare = copy.copy(self.collector)
        empty = {name: [] for name in spare.model_vars}  # type: ignore[var-annotated]
        vars(spare).update(
            model_vars=empty, _agent_records={}, _agenttype_records={}, _collection_steps=[]
        )
        try:
            with undisturbed(self.model):
                spare.collect(self.model)
        except Exception as error:  # noqa: BLE001 - the model itself never asks in this state
            self.report.warn(
                f"The reporters of {self.name} raised {type(error).__name__} at the end of a step, "
                "so the values that the model collected earlier are used."
            )
            return self.collector
        return spare

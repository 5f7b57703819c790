"""Advance a model step by step, as its library does."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from .attributes import all_attributes, named_attributes
from .collectors import Collector, collectors_of, random_state, undisturbed
from .hooks import is_from
from .protocol import NeedsWrapper, Values
from .report import Report, summarise
from .source import source_of

FROM_ATTRIBUTES = (
    "The model reports no metrics, so its numeric attributes are used. "
    "Choose among them with collect.attributes=[NAME,...]."
)
ONLY_AGENTS = (
    "The only metric is the number of agents. Add a DataCollector to the model, "
    "or name its results with collect.attributes=[NAME,...]."
)
DRAWS_CHECKED_EVERY = 20
DRAWING_METRICS = (
    "metrics() draws random numbers and is called after every step, so results differ from those "
    "of a loop that calls it only at the end. Give it a generator of its own."
)
RUN_METHODS = ("run", "run_model", "simulate", "run_simulation")
OWN_LENGTH = re.compile(r"\brange\((?:\d, *)?self\.([\w.]+)(?: *\+ *1)?\)")
END_FLAGS = ("done", "finished", "terminated", "stopped", "is_done", "is_finished")


class Driver:
    """A model with `step()`, and all that is known about its run so far."""

    def __init__(
        self,
        model: Any,
        attributes: Sequence[str],
        parameters: Collection[str] = (),
        simulator: Any = None,
    ) -> None:
        self.model, self.attributes, self.parameters = model, attributes, set(parameters)
        held = [*getattr(model, "__dict__", {}).values(), simulator]
        self.simulator = next((each for each in held if _drives(each, model)), None)
        self.report = Report()
        self.length = 0
        """Steps that the model has taken."""
        self.collectors: list[Collector] = []
        self.returned: Mapping[str, Any] = {}
        self.signals: list[bool] = []
        """The different truth values that `step()` has returned, in order."""
        self.reported: Values | None = None
        """What `metrics()` and the named attributes gave after the last step."""

    @property
    def running(self) -> bool:
        """Whether the model wants to go on."""
        return bool(getattr(self.model, "running", True))

    def step(self) -> Values:
        """Take one step and return its metrics."""
        if len(self.signals) > 1:
            self.report.warn(
                f"The model took steps after step() had returned {self.signals[1]}. "
                "If that means the end, set `running` to false."
            )
        self._expect_no_end_flag()
        for collector in (
            self.collectors if self.length and self.collectors else self._find_collectors()
        ):
            collector.before_step()
        if self.simulator is not None:
            self.simulator.run_for(1)
        elif hasattr(self.model, "run_for") and is_from(type(self.model), "mesa"):
            self.model.run_for(1)
        else:
            returned = self.model.step()
            self.returned = (
                returned if returned is not None and isinstance(returned, Mapping) else {}
            )
            if returned is not None and _is_bool(returned) and returned not in self.signals:
                self.signals.append(bool(returned))
        self.length += 1
        self.reported = self._reported()
        collectors = self._find_collectors()
        if self.reported and not collectors:
            return self.reported
        return self._metrics({each.name: each.after_step() for each in collectors})

    def final(self) -> Values:
        """Return the metrics at the end of the run."""
        if self.reported is None:
            self.reported = self._reported()
        metrics = self._metrics({each.name: each.final() for each in self._find_collectors()})
        if metrics.keys() == {"agents"} and not self.reported and not self._has_model_numbers():
            self.report.warn(ONLY_AGENTS)
        if self.running:
            self._expect_own_length()
        return metrics

    def _expect_no_end_flag(self) -> None:
        for name in END_FLAGS:
            try:
                value = getattr(self.model, name, None)
            except Exception:  # noqa: BLE001 - a property that the model never asks in this state
                value = None
            if value is not None and _is_bool(value) and value:
                self.report.warn(
                    f"The model took steps after `{name}` was true. To stop it, set `running` to false."
                )

    def _expect_own_length(self) -> None:
        """Warn if a loop such as `for _ in range(self.days)` would take another number of steps."""
        for name in RUN_METHODS:
            method = getattr(type(self.model), name, None)
            if "range" not in getattr(getattr(method, "__code__", None), "co_names", ()):
                continue
            for attribute in OWN_LENGTH.findall(source_of(method))[:1]:
                own = self.model
                for part in attribute.split("."):
                    own = getattr(own, part, None)
                if isinstance(own, int) and own != self.length:
                    place = f"{type(self.model).__name__}.{name}"
                    self.report.warn(
                        f"Runs took {self.length} steps, but {place}() takes as many as `{attribute}` "
                        f"says. Set simulation.steps to that, or name {place} in --model."
                    )

    def _find_collectors(self) -> list[Collector]:
        if not callable(getattr(self.model, "metrics", None)):
            known = {id(each.collector): each for each in self.collectors}
            self.collectors = [
                known.get(id(found)) or Collector(name, found, self.model, self.report)
                for name, found in collectors_of(self.model).items()
            ]
        return self.collectors

    def _reported(self) -> Values:
        own, values = getattr(self.model, "metrics", None), {}
        if callable(own):
            is_checked = self.length % DRAWS_CHECKED_EVERY == 2  # the first call may import NumPy
            before = random_state(self.model) if is_checked else None
            returned = own()
            if is_checked and random_state(self.model) != before:
                self.report.warn(DRAWING_METRICS)
            values = self.report.flatten(returned)
            if not values:
                raise NeedsWrapper(
                    f"metrics(): expected a dict of numbers, such as {{'sheep': 120}}, not {returned!r:.100}"
                )
        elif not self.collectors:
            values = self.report.flatten(own if isinstance(own, Mapping) else self.returned)
        if not self.attributes:
            return values
        return {**self.report.flatten(named_attributes(self.model, self.attributes)), **values}

    def _has_model_numbers(self) -> bool:
        names = (name for each in self.collectors for name in each.collector.model_vars)
        return any(name not in self.report.dropped for name in names)

    def _metrics(self, collected: dict[str, Values]) -> Values:
        metrics, taken = dict(self.reported or {}), set[str]()
        for each in self.collectors:
            names = {*each.collector.model_vars, *getattr(each.collector, "agent_reporters", ())}
            values = collected[each.name]
            metrics.update(self.report.flatten({each.name: values} if names & taken else values))
            taken |= names
        if self.reported or self._has_model_numbers():
            return metrics
        if not taken - self.report.dropped and not metrics:
            with undisturbed(self.model):
                found = all_attributes(self.model, self.parameters, self.report, has_series=False)
            metrics = self.report.flatten(found)
            if metrics:
                self.report.warn(FROM_ATTRIBUTES)
        if hasattr(getattr(self.model, "agents", None), "__len__"):
            metrics["agents"] = float(len(self.model.agents))
        return metrics


def _is_bool(value: Any) -> bool:
    return type(value).__name__ in ("bool", "bool_")


def _drives(simulator: Any, model: Any) -> bool:
    return hasattr(type(simulator), "run_for") and getattr(simulator, "model", None) is model


class AgentPyDriver(Driver):
    """An AgentPy model after `sim_setup()`. This takes the same steps as its `run()`."""

    def step(self) -> Values:
        """Take one step and return what was recorded in it."""
        self.model.sim_step()
        self.length += 1
        return self._recorded(since=self.model.t)

    def final(self) -> Values:
        """Return what the model reports at its end, and the last records."""
        self.model.end()
        reported = self.report.flatten(reporters_of(self.model))
        return {**reported, **self._recorded(since=0), **reported}

    def _recorded(self, since: int) -> Values:
        values = named_attributes(self.model, self.attributes)
        for kind, logs in self.model._logs.items():  # noqa: SLF001
            columns: dict[str, dict[int, list[Any]]] = {}
            for log in logs.values():
                for name in (name for name in log if name != "t"):
                    for time, value in zip(reversed(log["t"]), reversed(log[name])):
                        if time < since:
                            break
                        if value is not None:
                            columns.setdefault(name, {}).setdefault(time, []).append(value)
                            break
            for name, by_time in columns.items():
                newest = by_time[max(by_time)]
                if kind == self.model.type:
                    values[name] = newest[0]
                else:
                    values[f"{kind}.{name}"] = summarise(newest)
        return self.report.flatten(values)


def reporters_of(model: Any) -> Values:
    """Return what an AgentPy model has reported, without the seed that AgentPy adds."""
    return {name: value for name, value in model.reporters.items() if name != "seed"}

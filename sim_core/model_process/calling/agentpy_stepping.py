"""Advance an AgentPy model step by step, and read what it records."""

from __future__ import annotations

from typing import Any

from ..protocol import Values
from ..reading.leaves import summarise
from .stepping import Stepper


class AgentPyStepper(Stepper):
    """An AgentPy model after `sim_setup()`. This takes the same steps as its `run()`."""

    def would_go_on(self, horizon: int) -> bool:
        """Return whether the run has reached the horizon, where AgentPy itself clears `running`."""
        return self.length >= horizon

    def own_step(self) -> Values:
        """Take one step and return what was recorded in it."""
        if not self.length:
            self.report.step = -1
            self._keep_initial_state(self._recorded(since=0, named={}))
        self.model.sim_step()
        self.length += 1
        return self._recorded(since=self.model.t, named=self._named())

    def final(self) -> Values:
        """Return what the model reports at its end, and the last records."""
        self.model.end()
        reported = self.report.flatten(reporters_of(self.model), has_data=True)
        return {**reported, **self._recorded(since=0, named=self._named()), **reported}

    def _recorded(self, since: int, named: Values) -> Values:
        values = dict(named)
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
        return self.report.flatten(values, has_data=True)


def reporters_of(model: Any) -> Values:
    """Return what an AgentPy model has reported, without the seed that AgentPy adds."""
    return {name: value for name, value in model.reporters.items() if name != "seed"}

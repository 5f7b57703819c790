"""Note which metrics come from a *counter*: a dictionary that gives 0 for a key that it lacks.

`Counter(model.people)` has no key `dead` before the first death, and none at all in a run without deaths.
A mean that left those steps and runs out would be too high. But one run cannot know the keys of the
others. So a run stores only the keys that its counters had, and notes when it has read each counter:

>>> counters = Counters()
>>> for step, names in enumerate([[], ["people.well"], ["people.well", "people.dead"]]):
...     counters.note("people", names, range(step, step + 1))
>>> counters.found()
{'people': {'names': ['people.well', 'people.dead'], 'steps': [[0, 3, 1]], 'at_end': False}}

`analysis/state_counts.py` fills in the zeros when the runs are read. A step in which the counter was not
read, as between the collections of a Mesa model, stays without a value.
"""

from __future__ import annotations

from collections.abc import Iterable

from ..protocol import Values


class Counters:
    """The counters of one run, by name. One that is the whole result has the empty name."""

    def __init__(self) -> None:
        self._names: dict[str, dict[str, None]] = {}
        self._steps: dict[str, list[list[int]]] = {}
        self.at_end: set[str] = set()
        """The counters among the results, if the run ends now."""

    def note(self, counter: str, names: Iterable[str], steps: range) -> None:
        """Note the metrics that a counter has given, and the steps of their series that it covers."""
        self._names.setdefault(counter, {}).update(dict.fromkeys(names))
        ranges = self._steps.setdefault(counter, [])
        for step in steps:
            _add_step(ranges, step)

    def found(self) -> Values:
        """Return each counter's metrics, and its steps as the arguments of some ranges."""
        return {
            name: {"names": list(names), "steps": self._steps[name], "at_end": name in self.at_end}
            for name, names in self._names.items()
        }


def _add_step(ranges: list[list[int]], step: int) -> None:
    if ranges:
        start, stop, stride = ranges[-1]
        last = stop - 1
        if step <= last:
            return
        if start == last or step - last == stride:
            ranges[-1] = [start, step + 1, step - last]
            return
    ranges.append([step, step + 1, 1])

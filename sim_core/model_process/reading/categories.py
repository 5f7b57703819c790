"""Read the values that are names and not numbers: strings and the members of enums.

A *category* is such a value of a whole run, as in `{"end": "consensus"}`. The last response has the
categories apart from the metrics. So they enter neither the series nor the hash chain, and a run of
an earlier release still replays to the same head. `results/records/categories.py` turns them into shares.

A *state* is such a value of an agent. `StateCounts` gives a metric for each state:

>>> counts = StateCounts()
>>> counts.note("health", count_states(["well", "ill", "well"]))
>>> counts.metrics()
{'health.ill': 1.0, 'health.well': 2.0}
>>> counts.note("health", count_states(["well", "well", "well"]))
>>> counts.metrics()
{'health.ill': 0.0, 'health.well': 3.0}

All members of an enum are counted from the first step. A string is unknown until an agent has it, and
the earlier steps may be stored by then. `results/records/state_counts.py` fills in those zeros.

Counts are series, so they do change the hash chain. They are therefore read only if the binding has
the correction `states` (`user_models/binding/states.py`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from enum import Enum
from typing import Any

from ..protocol import doubt

ONLY_CATEGORIES = doubt(
    "only-categories",
    "The model reported no number, only strings or enums: {subjects}",
    advice="If it has further results, set collect.attributes=[NAME,...] or collect.file=results.csv.",
)
MAX_LENGTH = 200
"""A longer string is a message or data, and not the name of a category."""
MAX_STATES = 20
"""A variable of agents with more values identifies or describes them, and is no state."""


def name_of(value: Any) -> str | None:
    """Return an enum's name, or a short string of one line. Return None for any other value."""
    if isinstance(value, Enum):
        value = value.name or str(value.value)  # a combination of flags may have no name
    if not isinstance(value, str) or len(value) > MAX_LENGTH or not value.isprintable():
        return None
    return str(value)


def count_states(values: Sequence[Any]) -> dict[str, int]:
    """Return the number of agents in each state, or an empty dict if the values are no states.

    An agent with None or an empty string is in no state.
    """
    kinds = set(map(type, values)) - {type(None)}
    if not all(issubclass(kind, (str, Enum)) for kind in kinds):
        return {}
    enums = sorted((kind for kind in kinds if issubclass(kind, Enum)), key=repr)
    counts = {member.name: 0 for kind in enums for member in kind}
    found: Counter[str] = Counter()
    for value, n_agents in Counter(values).items():
        if name := name_of(value):
            found[name] += n_agents
    return counts | dict(sorted(found.items()))


class StateCounts:
    """The states that the agents of a run have had so far, and their counts in the present step."""

    def __init__(self) -> None:
        self.states: dict[str, list[str]] = {}
        """By variable, in the order of their first appearance."""
        self.too_many: set[str] = set()
        """The variables that are no longer counted."""
        self.present: dict[str, dict[str, int]] = {}
        """The counts of the variables that have been read in this step."""

    def note(self, variable: str, counts: dict[str, int]) -> None:
        """Keep the counts of a variable. They are empty if no agent is left."""
        states = list(dict.fromkeys([*self.states.get(variable, ()), *counts]))
        if not states or variable in self.too_many:
            return
        if len(states) > MAX_STATES:
            self.too_many.add(variable)
            self.states.pop(variable, None)
            self.present.pop(variable, None)
            return
        self.states[variable] = states
        self.present[variable] = counts

    def metrics(self) -> dict[str, float]:
        """Return the present counts, with 0 for each state that no agent has any more."""
        return {
            f"{variable}.{state}": float(counts.get(state, 0))
            for variable, counts in self.present.items()
            for state in self.states[variable]
        }

    @property
    def has_groups(self) -> bool:
        """Whether some state has several agents or none. The names of a few agents have one each."""
        return any(count != 1 for count in self.metrics().values())

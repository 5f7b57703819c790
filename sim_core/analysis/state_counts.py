"""Give the count 0 to a state of agents, or a key of a `Counter`, that a run has not met, or not yet.

A run counts its agents in each state, as in `health.ill` (`model_process/reading/categories.py`). If the
states are strings, it knows only those that some agent has had so far. So the ledger has no `health.dead`
before the first death, and none at all for a run without deaths. A mean that left those runs out would be
too high.

`with_all_states` therefore gives each run all the states of its experiment, in its details and its metrics.
`with_zero_counts` then completes the series, at the steps at which the run has counted its agents:

>>> series = {"health.well": np.array([3, np.nan, 2]), "health.ill": np.array([np.nan, np.nan, 1])}
>>> filled = with_zero_counts(series, {"states": {"health": ["well", "ill", "dead"]}})
>>> filled["health.ill"].tolist(), filled["health.dead"].tolist()
([0.0, nan, 1.0], [0.0, nan, 0.0])

The keys of a counter are completed in the same way. A counter can be empty, so its series do not show when
it was read. The run has noted those steps (`model_process/reading/counters.py`):

>>> deaths = {"names": ["deaths.flu"], "steps": [[0, 3, 2]], "at_end": True}
>>> with_zero_counts({}, {"counters": {"deaths": deaths}})["deaths.flu"].tolist()
[0.0, nan, 0.0]
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.analysis.metric_columns import MetricColumns, as_dict
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.metrics.names import COST, RESOURCES, under_own_names
from quorumlab.sim_core.text.messages import similar_names

if TYPE_CHECKING:  # comparing a table must not need its libraries
    from quorumlab.sim_core.runs.series import Series

STATES = "states"
"""Key of a run's details: the states of each variable of agents that it has counted."""
COUNTERS = "counters"
"""Key of a run's details: the `names` of each counter's metrics, its `steps`, and whether it is `at_end`.
One that `is_refuted` in any run holds no counts, and gets no zeros."""


def _all_states(runs: Iterable[RunRecord]) -> dict[str, list[str]]:
    found: dict[str, dict[str, None]] = {}
    for run in runs:
        for variable, states in run.details.get(STATES, {}).items():
            found.setdefault(variable, {}).update(dict.fromkeys(states))
    return {variable: list(states) for variable, states in found.items()}


def _all_counters(runs: Iterable[RunRecord]) -> dict[str, list[str]]:
    found: dict[str, dict[str, None]] = {}
    refuted = set()
    for run in runs:
        for counter, noted in run.details.get(COUNTERS, {}).items():
            if noted.get("is_refuted"):
                refuted.add(counter)
            found.setdefault(counter, {}).update(dict.fromkeys(noted["names"]))
    return {counter: list(names) for counter, names in found.items() if counter not in refuted}


def count_names(runs: Sequence[RunRecord]) -> set[str]:
    """Return the metrics and series that count agents in a state, or come from a counter."""
    every = _all_states(runs)
    names = {f"{variable}.{state}" for variable, states in every.items() for state in states}
    return names.union(*_all_counters(runs).values())


def summaries_of_codes(runs: Sequence[RunRecord]) -> set[str]:
    """Return the mean, minimum and maximum of each counted variable. An `IntEnum` has them too."""
    names = {f"{name}.{each}" for name in _all_states(runs) for each in ("mean", "min", "max")}
    return names - count_names(runs)


def unseen_counts(runs: Sequence[RunRecord], names: Iterable[str]) -> list[str]:
    """Return the names that count a state which no agent has had. One that is nearly a state is a mistake."""
    every = _all_states(runs)
    for counter, own in _all_counters(runs).items():
        if counter:  # if the whole result is a counter, any misspelt name would count as 0
            every[counter] = [name.removeprefix(f"{counter}.") for name in own]
    known = count_names(runs)
    pairs = ((name, *name.rpartition(".")[::2]) for name in names if name not in known)
    return [
        name
        for name, variable, state in pairs
        if variable in every and not similar_names(state, every[variable], likeness=0.8)
    ]


def with_all_states(runs: Sequence[RunRecord], unseen: Iterable[str] = ()) -> list[RunRecord]:
    """Return the runs, each with the counts of all runs, and the `unseen` ones, for what it has counted."""
    states = _all_states(runs)
    counters = _all_counters(runs)
    for name in unseen:
        variable, _, state = name.rpartition(".")
        if variable in counters:
            counters[variable].append(name)
        else:
            states[variable].append(state)
    return _with_counters(_with_states(runs, states), counters)


def _with_counters(runs: list[RunRecord], every: Mapping[str, list[str]]) -> list[RunRecord]:
    columns = MetricColumns()
    for place, run in enumerate(runs):
        noted = run.details.get(COUNTERS)
        if not noted:
            continue
        own = {counter: each for counter, each in noted.items() if counter in every}
        at_end = (name for counter in own if own[counter]["at_end"] for name in every[counter])
        taken = (*RESOURCES, COST) if run.meanings.has_cost else RESOURCES
        zeros = under_own_names(dict.fromkeys(at_end, 0.0), taken)
        metrics = as_dict(run.metrics)
        metrics |= {name: zero for name, zero in zeros.items() if name not in metrics}
        counters = {counter: own[counter] | {"names": every[counter]} for counter in own}
        details = run.details | {COUNTERS: counters}
        runs[place] = replace(run, metrics=columns.add(metrics), details=details)
    return runs


def _with_states(runs: Sequence[RunRecord], every: dict[str, list[str]]) -> list[RunRecord]:
    found = list(runs)
    columns = MetricColumns()
    for place, run in enumerate(found if every else ()):
        own = run.details.get(STATES, {})
        lacking = [
            f"{name}.{each}" for name in own for each in every[name] if each not in own[name]
        ]
        if lacking:
            states = every if own.keys() == every.keys() else {name: every[name] for name in own}
            metrics = as_dict(run.metrics)
            metrics |= {name: 0.0 for name in lacking if name not in metrics}
            details = run.details | {STATES: states}
            found[place] = replace(run, metrics=columns.add(metrics), details=details)
    return found


def with_zero_counts(series: Series, details: Mapping[str, Any]) -> Series:
    """Return the series of a run with all its counts. Read them all: each shows when it has counted."""
    found = dict(series)
    for variable, states in details.get(STATES, {}).items():
        names = [f"{variable}.{state}" for state in states]
        n_steps = max(len(series.get(name, ())) for name in names)
        if not n_steps:
            continue
        counts = np.full((len(names), n_steps), np.nan)
        for row, name in zip(counts, names, strict=True):
            stored = series.get(name, ())
            row[: len(stored)] = stored
        is_unknown = np.isnan(counts)
        counts[is_unknown & ~is_unknown.all(axis=0)] = 0.0
        found.update(zip(names, counts, strict=True))
    for counter in details.get(COUNTERS, {}).values():
        if counter["steps"]:
            steps = np.concatenate([np.arange(*each) for each in counter["steps"]])
            found.update({name: _with_zeros(found.get(name), steps) for name in counter["names"]})
    return found


def _with_zeros(stored: np.ndarray | None, steps: np.ndarray) -> np.ndarray:
    """Return a series with 0 at those of some ascending steps at which it has no value."""
    known = np.empty(0) if stored is None else stored
    values = np.full(max(len(known), steps[-1] + 1), np.nan)
    values[: len(known)] = known
    values[steps[np.isnan(values[steps])]] = 0.0
    return values

"""The trials and the winner that a search must have, and how a reading departs from them."""

from dataclasses import replace
from functools import cache
from statistics import fmean

import pytest

from tests.support.command_oracle.answers import read_alone, walk_by_hand
from tests.support.command_oracle.readings import differences


def trials_of(reading):
    """Return the size that each trial has tried, by label."""
    trials = reading.search.get("trials", [])
    return {trial["point"]: trial["values"]["parameters.size"] for trial in trials}


def by_hand(search, size, replicate):
    """Return the metrics of one run."""
    run = walk_by_hand(search.project, search.steps, replicate, size=size, target=search.target)
    return run | {"cost": run["gap"] + search.weight * run["load"]}


def wrong_values(search, reading):
    """Yield the runs and trials that differ from the model by hand."""
    sizes = trials_of(reading)
    yield from differences(search.trials, len(sizes), "the number of trials")
    for (label, replicate), run in reading.runs.items():
        right = by_hand(search, run["parameters.size"], replicate)
        right["state"] = "finished" if search.passes(right) else "quarantined"
        right["parameters.size"] = sizes.get(label)
        for column in ("state", "parameters.size", "x", "gap"):
            yield from differences(right[column], run[column], f"{label} {replicate} {column}")
    values = _values_that_count(search, reading)
    for trial in reading.search.get("trials", []):
        if (label := trial["point"]) in values:
            mean = trial["means"].get(search.metric, {}).get("mean")
            yield from differences(pytest.approx(values[label]), mean, f"the value of {label}")


def wrong_winner(search, reading):
    """Yield a mistake unless the winner is the lowest of the trials that pass the check."""
    values, best = _values_that_count(search, reading), reading.search["best"]
    right = min(values, key=values.get, default=None)
    yield from differences(right, best, "the winner")
    marked = {trial["point"] for trial in reading.search["trials"] if trial["is_best"]}
    yield from differences({right} - {None}, marked, "is_best")


def other_trials(search, reading):
    """Yield how the trials differ from those of the same command in an empty workspace."""
    right = _trials_alone(replace(search, name="alone", is_named=True))
    yield from differences(right, trials_of(reading), "the size of")


def _values_that_count(search, reading):
    """The fresh replicates of a winner come after the choice, so they do not count."""
    values = {}
    for label, size in trials_of(reading).items():
        runs = [by_hand(search, size, n) for n in range(search.replicates)]
        if all(map(search.passes, runs)):
            values[label] = fmean(run[search.metric] for run in runs)
    return values


@cache
def _trials_alone(search):
    return trials_of(read_alone(search))

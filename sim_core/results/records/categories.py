"""Turn the categories that runs end with into shares, which can be averaged and tested.

A *category* is a string or an enum among the results of a run, such as `{"state": "consensus"}`. It
is stored in the run's details. The *share* `state=consensus` is an expression: 1 in a run that
ended with that value, and 0 in any other run. Its mean over a point's runs is therefore the
proportion of runs with that value. Like every expression, a share is computed when it is named or
chosen as an outcome, and is never stored.

Every category gets a column in the table of runs. However, `share_outcomes` skips the categories
that are not results:

    the same in all runs                     a version, or "ok"
    equal to a setting in every run          the name of the policy
    different in nearly every run            a path, or the time of day

A member of an `IntEnum` is stored both as a category and as a number, since stored hashes
cover the number. The mean of such `codes` is meaningless, so they are not outcomes.

A stored run may have only the code, or a warning that the string was not kept. Its shares are
missing rather than 0.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain

from quorumlab.sim_core.ledger.earlier.plain_warnings import says_not_kept
from quorumlab.sim_core.results.records.record import RunRecord, with_metrics
from quorumlab.sim_core.runs.points.point_values import flatten
from quorumlab.sim_core.settings.metrics.expressions import parse_threshold
from quorumlab.sim_core.settings.metrics.names import stored_name
from quorumlab.sim_core.settings.metrics.outcomes import Outcome, Statistic
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import listed

MAX_VALUES = 12
"""A category with more values gets no outcomes. Its shares can still be named."""
MAX_CATEGORIES = 50
"""Further categories get no outcomes either."""
NEARLY_EVERY_RUN = 0.75
"""A category is an identifier if its number of values exceeds this fraction of the runs."""
UNKNOWN = "unknown_categories"
"""Key in the details of a row that its run lacks: the categories whose shares are missing."""
NO_CATEGORIES: Mapping[str, str] = {}


def categories_of(run: RunRecord) -> Mapping[str, str]:
    """Return the value of each category of a run, by the name that the model has given it."""
    categories: Mapping[str, str] = run.details.get("categories", NO_CATEGORIES)
    return categories


def category_names(runs: Iterable[RunRecord]) -> list[str]:
    """Return the names of all categories, in order of first appearance."""
    return list(dict.fromkeys(chain.from_iterable(map(categories_of, runs))))


def codes(runs: Iterable[RunRecord]) -> set[str]:
    """Return the metrics that only hold the numeric value of an enum member."""
    names = {
        name
        for run in runs
        for name in categories_of(run)
        if run.metrics.get(stored_name(name)) is not None
    }
    return names | set(map(stored_name, names))


def share_outcomes(runs: Sequence[RunRecord]) -> Iterator[Outcome]:
    """Yield the share of each value, for the categories of finished runs that are results."""
    for name in category_names(runs)[:MAX_CATEGORIES]:
        values = _values_of(runs, name)
        is_in_all = all(name in categories_of(run) for run in runs)
        is_constant = is_in_all and len(values) == 1
        is_unique = len(values) > MAX_VALUES or _identifies_runs(runs, name, len(values))
        if is_constant or is_unique or _repeats_setting(runs, name):
            continue
        # If two shares add up to 1, the second is redundant.
        for value in values[:1] if is_in_all and len(values) == 2 else values:
            share = f"{name}={value}"
            words = f"the share of runs that end with {share}"
            yield Outcome(share, share, Statistic.SHARE, words, "share of runs")


def shares_of_category(runs: Iterable[RunRecord], name: str) -> list[str]:
    """Return the share of each value of a category, such as `state=consensus`."""
    values = (categories_of(run).get(name) for run in runs)
    return [f"{name}={value}" for value in dict.fromkeys(values) if value is not None]


def _values_of(runs: Iterable[RunRecord], name: str) -> list[str]:
    """Return up to `MAX_VALUES + 1` values of a category, in order of first appearance."""
    values: dict[str, None] = {}
    for categories in map(categories_of, runs):
        if name in categories:
            values[categories[name]] = None
        if len(values) > MAX_VALUES:
            break
    return list(values)


def _identifies_runs(runs: Sequence[RunRecord], name: str, n_values: int) -> bool:
    """Return whether a category's values rarely recur with another seed.

    If all runs have the same seed, return whether the values rarely recur in another run.
    """
    if all(run.pairing == runs[0].pairing for run in runs):
        return n_values > NEARLY_EVERY_RUN * len(runs)
    cases = set()
    for run in runs:
        cases.add((categories_of(run).get(name), run.pairing))
        if n_values <= NEARLY_EVERY_RUN * len(cases):
            return False
    return True


def _repeats_setting(runs: Iterable[RunRecord], name: str) -> bool:
    """Return whether one setting equals a category in every run.

    Case is ignored, because the name of an enum member may be in capitals.
    """
    keys: set[str] | None = None
    for run in runs:
        settings = flatten({"parameters": run.config.get("parameters") or {}})
        settings |= {**run.point, **(run.drawn or {})}
        value = categories_of(run).get(name, "None").casefold()
        equal = {key for key, setting in settings.items() if str(setting).casefold() == value}
        keys = equal if keys is None else keys & equal
        if not keys:
            return False
    return True


def with_shares(runs: Sequence[RunRecord], names: Collection[str]) -> list[RunRecord]:
    """Return the runs with a metric for each share among `names`.

    A value that no run has causes a warning rather than an error, because later runs of a search
    may have that value.
    """
    candidates = [share for share in names if "=" in share]
    shares: dict[str, tuple[str, str]] = {}
    warnings = []
    for name in category_names(runs) if candidates else ():
        for share in (candidate for candidate in candidates if candidate.startswith(f"{name}=")):
            value = share.removeprefix(f"{name}=")
            if any(categories_of(run).get(name) == value for run in runs):
                shares[share] = name, value
            elif parse_threshold(share) is None:  # `role==2` compares the code
                shares[share] = name, value
                message = (
                    f"No run has ended with {share}. {name} is {listed(_values_of(runs, name))}"
                )
                warnings.append(Doubt("no-such-category", message))
    if not shares:
        return list(runs)
    coded = codes(runs)

    def shares_of(run: RunRecord) -> dict[str, float | None]:
        if not run.metrics:
            return {}
        return {share: _share(run, name, value, coded) for share, (name, value) in shares.items()}

    updated = with_metrics(runs, shares_of)
    first = next((index for index, run in enumerate(updated) if run.metrics), 0)
    updated[first] = updated[first].with_warnings(warnings)
    return updated


def _share(run: RunRecord, name: str, value: str, coded: Collection[str]) -> float | None:
    """Return 1 if a run ended with the value, 0 if not, or None if its category is unknown."""
    categories = categories_of(run)
    if name in categories:
        return float(categories[name] == value)
    if name in run.details.get(UNKNOWN, ()):
        return None
    if name in coded and run.metrics.get(stored_name(name)) is not None:
        return None
    return None if any(_says_not_kept(warning, name) for warning in run.caveats.of_model) else 0.0


def _says_not_kept(warning: Doubt, name: str) -> bool:
    if warning.code == "not-kept":
        return name in warning.subjects or warning.has_more
    return says_not_kept(warning, name)

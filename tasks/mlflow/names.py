"""The names of parameters and metrics, which decide what MLflow's page *Compare* opens on.

- Its scatter plot takes the first parameter and the first metric in the order of the alphabet.
- Its parallel coordinates take the parameters that differ, and the first metric that all runs have.

The page opens on the parallel coordinates, so settings that are the same for all points do no harm there.
A point therefore has all its settings as parameters, also unset ones and hashes, because scripts read
`params.code` or `params.collect.file`. The price is that the scatter plot begins with such a setting.
Hashes and quorumlab's own bookkeeping are tags too, such as `quorumlab.code`, which scripts read as well.

No metric can be left out either, because scripts search for `cpu_seconds` and `live/finished`.
So the outcomes are logged as `Outcome/ill.max`, which sorts before those. `Result/ill` is a copy of the
first metric's last value. It comes next, and serves for models without outcomes, such as the built-in one.

MLflow compares a parent along with its children, so the experiment's own run needs these metrics too. Its
outcomes are NaN, which the plots leave out. With a number, the parent would be drawn as a further point at
the highest value of each swept parameter. `Result/ill` is its points' mean there, as released.

Parameters get no such copy, because the parallel coordinates would show both. Their names stay as
released, since users' scripts search by them.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.metrics.expressions import MISSING, parse_expression, parse_threshold
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.sim_core.runs.slices import PART
from quorumlab.sim_core.text.escaping import mlflow_keys

OWN = "parameters."
RESULT = "Result/"
OUTCOME = "Outcome/"
HASH = re.compile(r"[0-9a-f]{32,}")
STARTED = "started"
"""A parameter with the time at which the experiment began. It tells apart the points of two sweeps."""
TAG = "quorumlab."
OF_THE_RUN = re.compile(
    "experiment|kind|workspace|subject|content|state|run_key|replaced_by|lacks_files"
    "|commit|uncommitted_changes|model_version"
)
"""Our tags that are no settings."""
UNSET = ("null", "", "[]", "{}")


class Settings(NamedTuple):
    """The settings of a point, as MLflow gets them."""

    params: dict[str, str]
    tags: dict[str, str]


def settings_of(runs: Mapping[int, RunRecord]) -> dict[int, Settings]:
    """Return the settings of each point, given one of its runs. The model's parameters come first."""
    values = {
        index: flatten({**run.config, "seed": run.seed, "simulation.steps": run.horizon})
        | dict.fromkeys(run.drawn or (), "drawn")
        | ({"seed": "given"} if run.seed_is_given else {})
        | ({PART: run.origin.part} if run.origin.parts else {})
        for index, run in runs.items()
    }
    keys = mlflow_keys(key for each in values.values() for key in each)
    return {index: _sorted_out(each, keys, runs[index]) for index, each in values.items()}


def _sorted_out(values: Mapping[str, Any], keys: Mapping[str, str], run: RunRecord) -> Settings:
    noted = Provenance.of(stored_model(run.config["model"])).noted_keys
    found = Settings({}, {})
    for name, value in sorted(values.items(), key=lambda pair: not pair[0].startswith(OWN)):
        text = value if isinstance(value, str) else json.dumps(value)
        found.params[keys[name]] = text
        is_noted = HASH.fullmatch(text) or name.partition(".")[0] in noted
        if is_noted and not name.startswith(OWN):  # a parameter's value may look like a hash
            found.tags[TAG + keys[name]] = text
    return found


def published_settings(params: Mapping[str, str], tags: Mapping[str, str]) -> dict[str, str]:
    """Return the settings of a point from its run in MLflow, the same whichever release has written it.

    >>> old = published_settings({"model": "external", "collect.file": "null", "seed": "1"}, {})
    >>> old == published_settings({"started": "Jan 02", "seed": "1"}, {"quorumlab.model": "external"})
    True
    """
    found = {
        key: text
        for key, text in params.items()
        if key != STARTED and (key.startswith(OWN) or text not in UNSET)
    }
    for key, text in tags.items():
        name = key.removeprefix(TAG)
        if key.startswith(TAG) and not OF_THE_RUN.fullmatch(name):
            found[name] = text
    return found


def first_result(metrics: Iterable[str], run: RunRecord) -> str | None:
    """Return the first of a model's main metrics that does not repeat a parameter of a run."""
    given = run.config.get("parameters", {})
    return min(metrics, key=lambda name: name in given, default=None)


def outcome_keys(names: Iterable[str]) -> dict[str, str]:
    """Return the key of each outcome. A function follows its metric, since a key may have no brackets.

    >>> list(outcome_keys(["peak", "max(ill)", "argmax(ill)", "mean(stock[50:])"]).values())
    ['Outcome/peak', 'Outcome/ill.max', 'Outcome/ill.step_of_max', 'Outcome/stock.mean']
    """
    readable = {name: _readable(name) for name in names}
    uses = Counter(readable.values())
    distinct = {name: own if uses[own] == 1 else name for name, own in readable.items()}
    keys = mlflow_keys(distinct.values())
    return {name: OUTCOME + keys[own] for name, own in distinct.items()}


def _readable(name: str) -> str:
    threshold = parse_threshold(name)
    if threshold is not None and threshold.operator == MISSING:
        return f"{_readable(threshold.metric)}.share_missing"
    if threshold is not None and threshold.operator == "<":
        return f"{_readable(threshold.metric)}.share_below_{threshold.number:.12g}"
    expression = parse_expression(name)
    if expression is None:
        return name
    return f"{expression.series}.{expression.function.replace('arg', 'step_of_')}"

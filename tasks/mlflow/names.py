"""Choose the names of parameters and metrics, which determine MLflow's default *Compare* plots.

- The scatter plot uses the alphabetically first parameter and metric.
- The parallel coordinates plot uses the parameters that differ, and the first metric that all runs
  have.

The page opens on the parallel coordinates plot, which omits settings that are equal for all points.
All settings of a point are therefore logged as parameters, including unset values and hashes,
because scripts read `params.code` or `params.collect.file`. The drawback is that the scatter plot
starts with one of these settings. Hashes and quorumlab's internal settings are also logged as tags,
such as `quorumlab.code`, which scripts read as well.

All metrics are logged too, because scripts search for `cpu_seconds` and `live/finished`. To make
the plots show an outcome instead, outcomes are logged with names like `Outcome/ill.max`, which sort
before those metrics. A model without outcomes, such as the built-in one, has its first metric there.
`Result/ill` is a copy of the first metric's last value, which scripts of earlier releases read.

MLflow includes a parent run when it compares the children, so the experiment's run needs these
metrics too. That parent run's outcomes are NaN, which the plots omit. If they were numbers, the
parent would be drawn as an extra point at the highest value of each swept parameter. So every run
logs an outcome first, also while it is live. The parent's `Result/ill` is the mean over its points, as in
earlier releases.

Parameters are not copied under a name that sorts first, because the parallel coordinates plot would
show both the original and the copy. Parameters cannot be renamed either, because users' scripts
search by them.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.metrics.expressions import MISSING, parse_expression, parse_threshold
from quorumlab.sim_core.model_interface.lengths import OPEN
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
"""Parameter with the experiment's start time, which distinguishes the points of two sweeps."""
TAG = "quorumlab."
OF_THE_RUN = re.compile(
    "experiment|kind|workspace|subject|content|state|run_key|replaced_by|lacks_files"
    "|commit|uncommitted_changes|model_version"
)
"""Matches the names of quorumlab's tags that do not represent settings."""
UNSET = ("null", "", "[]", "{}")


class Settings(NamedTuple):
    """The settings of a point, as MLflow parameters and tags."""

    params: dict[str, str]
    tags: dict[str, str]


def settings_of(runs: Mapping[int, RunRecord]) -> dict[int, Settings]:
    """Return the settings of each point, given one of its runs. Model parameters come first."""
    values = {
        index: flatten({**run.config, "seed": run.seed, "simulation.steps": run.horizon})
        | ({"simulation.steps": None} if run.horizon == OPEN else {})
        | dict.fromkeys(run.drawn or (), "drawn")
        | ({"seed": "given"} if run.seed_is_given else {})
        | ({PART: run.origin.part} if run.origin.parts else {})
        for index, run in runs.items()
    }
    keys = mlflow_keys(key for point_values in values.values() for key in point_values)
    return {
        index: _to_params_and_tags(point_values, keys, runs[index])
        for index, point_values in values.items()
    }


def _to_params_and_tags(
    values: Mapping[str, Any], keys: Mapping[str, str], run: RunRecord
) -> Settings:
    noted = Provenance.of(stored_model(run.config["model"])).noted_keys
    settings = Settings({}, {})
    for name, value in sorted(values.items(), key=lambda pair: not pair[0].startswith(OWN)):
        text = value if isinstance(value, str) else json.dumps(value)
        settings.params[keys[name]] = text
        is_noted = HASH.fullmatch(text) or name.partition(".")[0] in noted
        if is_noted and not name.startswith(OWN):  # a parameter's value may look like a hash
            settings.tags[TAG + keys[name]] = text
    return settings


def published_settings(params: Mapping[str, str], tags: Mapping[str, str]) -> dict[str, str]:
    """Return a point's settings from its MLflow run, in the same form for all releases.

    >>> old = published_settings({"model": "external", "collect.file": "null", "seed": "1"}, {})
    >>> old == published_settings({"started": "Jan 02", "seed": "1"}, {"quorumlab.model": "external"})
    True
    """
    settings = {
        key: text
        for key, text in params.items()
        if key != STARTED and (key.startswith(OWN) or text not in UNSET)
    }
    for key, text in tags.items():
        name = key.removeprefix(TAG)
        if key.startswith(TAG) and not OF_THE_RUN.fullmatch(name):
            settings[name] = text
    return settings


def first_result(metrics: Iterable[str], run: RunRecord) -> str | None:
    """Return the first metric whose name is not also the name of a parameter of `run`.

    If there is no such metric, return the first metric.
    """
    parameters = run.config.get("parameters", {})
    return min(metrics, key=lambda name: name in parameters, default=None)


def outcome_keys(names: Iterable[str]) -> dict[str, str]:
    """Return the MLflow key of each outcome.

    Keys cannot contain brackets, so the function's name is appended to the metric's name.

    >>> list(outcome_keys(["peak", "max(ill)", "argmax(ill)", "mean(stock[50:])"]).values())
    ['Outcome/peak', 'Outcome/ill.max', 'Outcome/ill.step_of_max', 'Outcome/stock.mean']
    """
    readable = {name: _readable_name(name) for name in names}
    uses = Counter(readable.values())
    distinct = {
        name: short_name if uses[short_name] == 1 else name for name, short_name in readable.items()
    }
    keys = mlflow_keys(distinct.values())
    return {name: OUTCOME + keys[short_name] for name, short_name in distinct.items()}


def _readable_name(name: str) -> str:
    threshold = parse_threshold(name)
    if threshold is not None and threshold.operator == MISSING:
        return f"{_readable_name(threshold.metric)}.share_missing"
    if threshold is not None and threshold.operator == "<":
        return f"{_readable_name(threshold.metric)}.share_below_{threshold.number:.12g}"
    expression = parse_expression(name)
    if expression is None:
        return name
    return f"{expression.series}.{expression.function.replace('arg', 'step_of_')}"

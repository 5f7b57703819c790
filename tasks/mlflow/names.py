"""The names of parameters and metrics, which decide what MLflow's page *Compare* opens on.

- Its scatter plot takes the first parameter and the first metric in the order of the alphabet.
- Its parallel coordinates take the parameters that differ, and the first metric that all runs have.

So a point's parameters are only the settings that a user has chosen. Hashes and quorumlab's own
bookkeeping, such as `code` and `model`, would come before `parameters.speed`, and become tags.

Metrics cannot be left out in this way, because scripts search for `cpu_seconds` and `live/finished`.
So the model's first result is logged once more, as `Result/wait`, which sorts before those. The
experiment's own run has it too, since MLflow compares a parent along with its children.

Parameters get no such copy, because the parallel coordinates would show both. Their names stay as
released, since users' scripts search by them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.sim_core.text.escaping import mlflow_keys

OWN = "parameters."
RESULT = "Result/"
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
        for index, run in runs.items()
    }
    keys = mlflow_keys(key for each in values.values() for key in each)
    return {index: _sorted_out(each, keys, runs[index]) for index, each in values.items()}


def _sorted_out(values: Mapping[str, Any], keys: Mapping[str, str], run: RunRecord) -> Settings:
    noted = Provenance.of(stored_model(run.config["model"])).noted_keys
    found = Settings({}, {})
    for name, value in sorted(values.items(), key=lambda pair: not pair[0].startswith(OWN)):
        text = value if isinstance(value, str) else json.dumps(value)
        if name.startswith(OWN):  # there, None is a value, and a hash may be one
            found.params[keys[name]] = text
        elif HASH.fullmatch(text) or name.partition(".")[0] in noted:
            found.tags[TAG + keys[name]] = text
        elif text not in UNSET or name in run.point:
            found.params[keys[name]] = text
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

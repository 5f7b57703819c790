"""Let a repeated command continue its experiment, although its outputs have changed the project.

Most outputs are hidden from the next version (`versions/written.py`), but some change it all the same: a
new folder `results/`, or a `state.json` that the model reads and then rewrites. Suppose that a sweep of
such a model is interrupted after it has delivered `state.json`, and the user repeats the command. Today's
version differs from the experiment's, so the command would start over, and deliver everything twice.

So the driver looks for an experiment that the command repeats or extends, and compares the two versions.
If every difference is something that quorumlab itself has delivered (`versions/delivering/pending.py`), the command
takes the experiment's version in place of today's. One edit by the user is enough to prevent that.

After an experiment has ended, a rewritten input does count as a change: the user who runs the model again
by hand would start from the new `state.json` too.

`flows/launching/launch.py` calls this before it plans an experiment.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.run_queries import LACKS_RESULT, has_run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.sim_core.runs.run_row import ENDED
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.user_models.reuse.stored_use import (
    changed_inputs,
    changed_variables_of,
    has_runs,
)
from quorumlab.sim_core.user_models.settings.variables import HydraSection
from quorumlab.sim_core.versions.delivering.delivery import is_delivered
from quorumlab.sim_core.versions.delivering.pending import DeliveryRecord
from quorumlab.sim_core.versions.fingerprints import MAX_FILES, files_at
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.private_copy.checkout import outdated
from quorumlab.sim_core.versions.store import version_of
from quorumlab.sim_core.versions.version import Version

OF_THE_VERSION = ("code", "frozen")
OF_THE_MACHINE = ("workspace", "resources")
OF_THE_CODE = ("code", "program", "python", "inputs", "ignore")


def continued(config: ExperimentConfig, points: Sequence[Point]) -> ExperimentConfig:
    """Return a configuration with the version of the project that its experiment began with.

    The configuration stays as it is if the experiment is new, or if more than the outputs of runs have
    changed the project.
    """
    values = config.model_dump(mode="json")
    today = version_of(config.workspace, values)
    if today is None or not Workspace(config.workspace.expanduser().absolute()).has_ledger:
        return config
    with opened(config.workspace) as (place, ledger):
        for experiment in ledger.experiments():
            if all(experiment.config.get(key) == values[key] for key in OF_THE_CODE):
                is_own = experiment.name == config.experiment.name or _is_same(
                    experiment, config, points
                )
            else:
                is_own = experiment.state not in ENDED and _is_same(experiment, config, points)
            if not is_own or any(key in p.settings for p in points for key in OF_THE_VERSION):
                continue
            then = version_of(place.folder, experiment.config)
            if then is None or not _differ_by_outputs(ledger, then, today):
                continue
            has_results = not has_run(ledger, experiment.name, LACKS_RESULT)
            if (has_results and experiment.state not in ENDED) or not outdated(then, then.root):
                return config.with_settings({key: experiment.config[key] for key in OF_THE_VERSION})
    return config


def _differ_by_outputs(ledger: Ledger, then: Version, today: Version) -> bool:
    """Return whether deliveries explain all that has changed in a project."""
    if (then.root, then.libraries) != (today.root, today.libraries) or then.layout is None:
        return False
    is_renewed = then.code != today.code and has_runs(ledger, content_hash([then.code, "fresh"]))
    if is_renewed or changed_variables_of(ledger, then.code):
        return False
    names = {name for name, _ in {*then.meanings.items()} ^ {*today.meanings.items()}}
    both = then.files.keys() & today.files.keys()  # a comment makes a new version too
    names |= {name for name in both if then.files[name].sha256 != today.files[name].sha256}
    changed = {*then.layout} ^ {*today.entries(today.root)}
    entries = {entry.name for entry in changed}
    names |= entries - {*today.outputs, relative_name(ledger.workspace, today.root)}
    paths = [absolute(name, today.root) for name in names]
    paths += [
        absolute(name, today.start) for name in changed_inputs(ledger, then.code, today.start)
    ]
    hidden = {absolute(name, today.root) for name in today.outputs}
    for name in {*today.named} - {*then.named}:
        paths += {*islice(files_at(absolute(name, today.start)), MAX_FILES)} - hidden
    record = DeliveryRecord(ledger.workspace)
    return all(is_delivered(record, path) for path in paths)


def _is_same(experiment: Experiment, config: ExperimentConfig, points: Sequence[Point]) -> bool:
    """Return whether an experiment has the same runs, apart from the version of the project."""

    def runs_of(values: Mapping[str, Any]) -> list[Any]:
        keys = [*config.settings.model_fields, "experiment", "design", "optimise"]
        if config.uncertainty.is_set:
            keys.append("uncertainty")
        if config.calibrate.is_set:
            keys.append("calibrate")
        # The experiments of older releases have no section `hydra`.
        values = {"hydra": HydraSection().model_dump(mode="json"), **values}
        return [values.get(key) for key in keys if key not in (*OF_THE_VERSION, *OF_THE_MACHINE)]

    stored = [p["settings"] for p in experiment.points]
    given = [p.settings for p in points]
    is_alike = runs_of(experiment.config) == runs_of(config.model_dump(mode="json"))
    has_points = stored == (given or [{}]) or bool(config.optimise.factors)
    return is_alike and has_points

"""Rewrite a stored experiment for another machine. Nothing in its run keys changes."""

from __future__ import annotations

import os
from typing import Any

from quorumlab.flows.archive.container import WORKSPACE
from quorumlab.flows.archive.project import ProjectFiles
from quorumlab.sim_core.config import ExperimentConfig, SqliteLedger
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.models.external.worker.loading import parts_of
from quorumlab.sim_core.versions.mentions import absolute

OF_THE_MACHINE = ("tracking", "executor", "monitoring", "retention", "logging", "profiling")
"""Sections that get their defaults. A reviewer must not publish to the author's server."""
FILES = {
    "calibrate": ("data",),
    "design": ("path",),
    "uncertainty": ("table",),
    "topology": ("path",),
    "traffic": ("path", "warmup_path", "catalogue"),
}
"""The keys that name files, by section."""
FOR_READERS = ("binding", "output", "inputs", "requirements")


def portable(experiment: Experiment, project: ProjectFiles) -> Experiment:
    """Add the files of an experiment to a project, and return it with settings that refer to these.

    Raises:
        UserError: its model's files were not stored.
    """
    versions: dict[str, str] = {}
    defaults = {key: ExperimentConfig.model_fields[key].default for key in OF_THE_MACHINE}
    defaults["ledger"] = SqliteLedger(detail=experiment.config["ledger"]["detail"])

    def moved(own: dict[str, Any]) -> dict[str, Any]:
        values = experiment.config | own
        changes = {k: v.model_dump(mode="json") for k, v in defaults.items()}
        changes |= {"workspace": WORKSPACE, **_with_files(own, project)}
        if "program" in values:
            changes |= _of_program(experiment.name, values, project, versions)
        changes |= {key: project.paths.removed(own[key]) for key in FOR_READERS if key in own}
        return own | {key: value for key, value in changes.items() if key in own}

    points = [point | {"settings": moved(point["settings"])} for point in experiment.points]
    points = [
        point | {"values": project.paths.removed(point.get("values", {}))} for point in points
    ]
    validation = project.paths.removed(experiment.validation)
    changed = {"config": moved(experiment.config), "points": points, "validation": validation}
    return Experiment(**experiment.model_dump() | changed)


def _with_files(settings: dict[str, Any], project: ProjectFiles) -> dict[str, Any]:
    """Return the sections that name files, with the names that these have in the archive."""
    return {
        section: settings[section]
        | {
            key: project.add_named(name)
            for key in keys
            if isinstance(name := settings[section].get(key), str)
        }
        for section, keys in FILES.items()
        if isinstance(settings.get(section), dict)
    }


def _of_program(
    name: str, values: dict[str, Any], project: ProjectFiles, versions: dict[str, str]
) -> dict[str, Any]:
    if not values.get("frozen") or not values.get("binding"):
        raise UserError(
            f"{name} was run by an earlier release, which did not store all that an archive needs. "
            "Run its command again first"
        )
    version, program = project.store.version(values["frozen"]), values["program"]
    if version.id not in versions:
        versions[version.id] = project.add_version(version).id
    if (parts := parts_of(program)) and parts[0].endswith(".py"):
        file = absolute(parts[0], version.start)
        file = file if file.is_relative_to(version.root) else file.parent.resolve() / file.name
        inside = os.path.join(project.roots[version.root], os.path.relpath(file, version.root))  # noqa: PTH118
        program = f"{os.path.normpath(inside)}:{parts[1]}"
    return {"frozen": versions[version.id], "program": program, "python": None}

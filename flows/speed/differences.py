"""How two measured versions differ, and whether the earlier one really runs its own files."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from quorumlab.flows.config.overrides import override_value
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.runs.point_maker import value_at
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.user_models.measuring.subject import Subject
from quorumlab.sim_core.user_models.settings import name_of
from quorumlab.sim_core.user_models.variables import ENV_SET
from quorumlab.sim_core.versions.mentions import words_in
from quorumlab.sim_core.versions.version import Version, file_differences


def differences(new: Subject, old: Subject) -> list[str]:
    """Return the model, the files and the defaults that have changed."""
    before = old.loaded.checkout.version
    after = new.loaded.checkout.version
    no_inputs = {entry.name for entry in after.layout or ()} - after.files.keys()
    covered = {name: file for name, file in before.files.items() if name not in no_inputs}
    changes = file_differences(Version(**before.model_dump() | {"files": covered}), after)
    then, now = (
        {"model": name_of(each.settings.program), **each.parameters} for each in (old, new)
    )
    return changes + [f"{k} {then[k]} -> {now[k]}" for k in now if then.get(k, now[k]) != now[k]]


def other_settings(points: Sequence[Mapping[str, Any]], compared: Sequence[Subject]) -> list[str]:
    """Return the overrides that lead to each of an experiment's points that is not among the subjects."""
    ours = [_given(each.runs[0].config.model_dump(mode="json")) for each in compared]
    lacking = (
        min(([f"{k}={v}" for k, v in point.items() if own.get(k) != v] for own in ours), key=len)
        for point in map(_given, points)
    )
    return [shlex.join(overrides) for overrides in lacking if overrides]


def _given(settings: Mapping[str, Any]) -> dict[str, str]:
    """Return what a model is given, with each value as it is typed."""
    sections = {
        key: value_at(settings, key) or {}
        for key in ("parameters", "intervention", "classes", "simulation", "collect", ENV_SET)
    }
    return {
        f"{key}.{name}": override_value(value)
        for key, section in sections.items()
        for name, value in section.items()
        if (key, name) != ("collect", "every")  # all collections are compared
    } | {"stop_when": override_value(settings.get("stop_when"))}


def expect_own_files(new: Subject, old: Subject) -> None:
    """Check that the earlier version's runs so far have not reached today's changed files.

    Raises:
        UserError: the runs have reached them, so today's files would be compared with themselves.
    """
    checkout = old.loaded.checkout
    today = new.loaded.checkout.version.meanings
    before = checkout.version
    command = "" if old.is_python else old.settings.program
    named = {*before.named, *words_in(command), *command.split()}
    paths = {*old.read_outside, *filter(os.path.isabs, named)}
    reached = {Path(os.path.realpath(path)) for path in paths}
    project = checkout.project.resolve()
    changed = (name for name, was in before.meanings.items() if today.get(name) != was)
    if names := sorted(name for name in changed if project / name in reached):
        raise UserError(
            f"the model {old.version_name} uses today's {listed(names)}, through an absolute path "
            "or an editable installation, so the two versions cannot be compared",
            advice="Name the project's files by relative paths. For a package, name its file in "
            "--model, or set hydra.job.env_set.PYTHONPATH to its folder, such as src",
        )

"""Decide whether today's project may share the runs in the ledger."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sqlalchemy import Text, cast, select

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import EXPERIMENT_RUNS, RUNS, SUMMARIES, Experiment
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.user_models.settings import name_of
from quorumlab.sim_core.user_models.stored_use import (
    CODE,
    PROGRAM,
    codes_of,
    has_runs_of_other_files,
    records_of,
)
from quorumlab.sim_core.versions.fingerprints import fingerprint
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.store import version_of
from quorumlab.sim_core.versions.use import Contents
from quorumlab.sim_core.versions.version import Version


def identified(
    version: Version,
    libraries: dict[str, str],
    program: str,
    experiment: str | None,
    *,
    fresh: bool,
) -> Version:
    """Return a version with its libraries and its `code`, which run keys contain.

    The code starts as a hash of files and libraries. If a program has no runs with that code, it
    keeps an earlier one whose runs used only what is still the same. An existing `experiment`
    keeps its own code while its files are the same, whatever others have done since.
    """
    version = Version(**version.model_dump() | {"libraries": libraries})
    code, outside = content_hash([version.meanings, libraries]), dict[str, str]()
    if Workspace(version.workspace).has_ledger:
        with opened(version.workspace) as (_, ledger):
            codes = _Codes(ledger, Contents(version), program)
            if not fresh and experiment and (own := codes.of_experiment(experiment)):
                return Version(**version.model_dump() | {"outside": own.outside, "code": own.code})
            code, outside = codes.trusted(code)
            if not _has_runs(ledger, code, program):
                code, outside = codes.earlier() or (code, outside)
            if fresh:
                code = codes.trusted(code, fresh=True)[0]
    return Version(**version.model_dump() | {"outside": outside, "code": code})


@dataclass(frozen=True)
class _Codes:
    """Finds the code of a version among those of a program's stored runs."""

    ledger: Ledger
    contents: Contents
    program: str

    def of_experiment(self, name: str) -> Version | None:
        """Return the version with which an experiment runs the program, if today's gives the same runs."""
        if (experiment := self.ledger.experiment(name)) is None:
            return None
        points = (experiment.config | point["settings"] for point in experiment.points)
        own = {p.get("frozen") for p in points if name_of(p.get("program") or "") == self.program}
        for frozen in sorted(filter(None, own)):
            then = version_of(self.ledger.workspace, {"frozen": frozen})
            if (
                then is not None
                and (Contents(then).hash == self.contents.hash or self._agrees(then.code))
                and not changed_inputs(self.ledger, then.code, self.contents.version.start, name)
            ):
                return then
        return None

    def trusted(self, code: str, *, fresh: bool = False) -> tuple[str, dict[str, str]]:
        """Return a code whose stored runs can be trusted, and the uncovered inputs that had changed.

        Any other is hashed again with the reason. So the same inputs always lead to the same runs.
        """
        ledger, outside = self.ledger, dict[str, str]()
        while True:
            renewed = content_hash([code, "fresh"])
            if _has_runs(ledger, renewed):
                code = renewed
            elif not _has_runs(ledger, code):
                break
            elif changed := changed_inputs(ledger, code, self.contents.version.start):
                code, outside = content_hash([code, changed]), outside | changed
            elif has_runs_of_other_files(ledger, self.contents, code, self.program):
                code = content_hash([code, self.contents.hash])
            elif fresh:
                code = renewed
            else:
                break
        return code, outside

    def earlier(self) -> tuple[str, dict[str, str]] | None:
        """Return the latest code whose runs are all known to agree with the version, or its successor."""
        without_runs = None
        for first in filter(self._agrees, codes_of(self.ledger, self.contents, self.program)):
            code, _ = found = self.trusted(first)
            if not _has_runs(self.ledger, code, self.program):
                without_runs = without_runs or found
            elif code == first or self._agrees(code):
                return found
        return without_runs

    def _agrees(self, code: str) -> bool:
        records = records_of(self.ledger, code, self.program)
        return bool(records) and all(map(self.contents.agrees_with, records))


def changed_inputs(
    ledger: Ledger, code: str, start: Path, experiment: str | None = None
) -> dict[str, str]:
    """Return today's hashes of the files that differ from the manifest of any run with this code.

    With an `experiment`, only its runs count.
    """
    manifests = (
        select(cast(SUMMARIES.c.details["inputs"], Text))
        .join(RUNS, RUNS.c.id == SUMMARIES.c.run)
        .where(code == CODE)
        .distinct()
    )
    if experiment is not None:
        own = select(EXPERIMENT_RUNS.c.run).where(EXPERIMENT_RUNS.c.experiment == experiment)
        manifests = manifests.where(RUNS.c.id.in_(own))
    with ledger.reading() as connection:
        texts = connection.execute(manifests).scalars().all()
    used = {entry for text in texts for entry in (json.loads(text or "null") or {}).items()}
    today = {name: fingerprint(absolute(name, start)) for name in dict(used)}
    return {name: today[name] for name, then in used if then != today[name]}


def horizons_in_keys(version: Version, program: str) -> set[int]:
    """Return the horizons at which a class's stored runs have their steps in their keys.

    Releases before 0.4.0 kept the runs of a class that ignores its seed apart in this way.
    """
    return {
        point["simulation"]["steps"]
        for each in _experiments_of(version)
        for point in (each.config | stored["settings"] for stored in each.points)
        if name_of(point["program"]) == program
        and point.get("extendable") is False
        and (point.get("binding") or {}).get("kind") == "steps"
    }


def stored_trials(version: Version, program: str) -> list[dict[str, Any]]:
    """Return the trials that experiments with this code and this model have stored."""
    configs = (each.config for each in _experiments_of(version))
    own = (config for config in configs if name_of(config["program"]) == program)
    return [trial for config in own if (trial := (config.get("binding") or {}).get("trial"))]


def stored_corrections(version: Version, program: str, experiment: str) -> list[str] | None:
    """Return the corrections in an experiment's binding, or None unless it has this code and this model."""
    for each in _experiments_of(version):
        if each.name == experiment and name_of(each.config["program"]) == program:
            return list((each.config.get("binding") or {}).get("corrections", ()))
    return None


def _experiments_of(version: Version) -> list[Experiment]:
    if not Workspace(version.workspace).has_ledger:
        return []
    with opened(version.workspace) as (_, ledger):
        return [each for each in ledger.experiments() if each.config.get("code") == version.code]


def _has_runs(ledger: Ledger, code: str, program: str | None = None) -> bool:
    runs = select(RUNS.c.id).where(code == CODE).limit(1)
    if program is not None:
        runs = runs.where(program == PROGRAM)
    with ledger.reading() as connection:
        return connection.execute(runs).first() is not None

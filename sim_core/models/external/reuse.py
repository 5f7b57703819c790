"""Decide whether today's project may share the runs in the ledger."""

from __future__ import annotations

import json
from pathlib import Path

from sqlalchemy import Text, cast, select

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import RUNS, SUMMARIES
from quorumlab.sim_core.versions.fingerprints import fingerprint
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.version import Version
from quorumlab.sim_core.workspace import Workspace


def identified(version: Version, libraries: dict[str, str], *, fresh: bool) -> Version:
    """Return a version with its libraries and its `code`, which run keys contain.

    The code starts as a hash of files and libraries. If stored runs with that code cannot be
    trusted, it is hashed again with the reason. So the same inputs always lead to the same runs.
    """
    code, outside = content_hash([version.meanings, libraries]), dict[str, str]()
    if Workspace(version.workspace).has_ledger:
        with opened(version.workspace) as (_, ledger):
            while True:
                renewed = content_hash([code, "fresh"])
                if _has_runs(ledger, renewed):
                    code = renewed
                elif changed := changed_inputs(ledger, code, version.start):
                    code, outside = content_hash([code, changed]), outside | changed
                elif fresh and _has_runs(ledger, code):
                    code = renewed
                else:
                    break
    return Version(
        **version.model_dump() | {"libraries": libraries, "outside": outside, "code": code}
    )


def changed_inputs(ledger: Ledger, code: str, start: Path) -> dict[str, str]:
    """Return today's hashes of the files that differ from the manifest of any run with this code."""
    manifests = (
        select(cast(SUMMARIES.c.details["inputs"], Text))
        .join(RUNS, RUNS.c.id == SUMMARIES.c.run)
        .where(RUNS.c.config["code"].as_string() == code)
        .distinct()
    )
    with ledger.reading() as connection:
        texts = connection.execute(manifests).scalars().all()
    used = {entry for text in texts for entry in (json.loads(text or "null") or {}).items()}
    today = {name: fingerprint(absolute(name, start)) for name in dict(used)}
    return {name: today[name] for name, then in used if then != today[name]}


def unrepeatable_horizons(version: Version) -> set[int]:
    """Return the horizons of a version's extendable runs whose repeat gave other numbers."""
    if not Workspace(version.workspace).has_ledger:
        return set()
    horizons = (
        select(SUMMARIES.c.horizon)
        .join(RUNS, RUNS.c.id == SUMMARIES.c.run)
        .where(RUNS.c.config["code"].as_string() == version.code)
        .where(RUNS.c.config["steps"].as_integer().is_(None))
        .where(SUMMARIES.c.details["reproducible"].as_boolean().is_(False))
    )
    with opened(version.workspace) as (_, ledger), ledger.reading() as connection:
        return set(connection.execute(horizons).scalars())


def _has_runs(ledger: Ledger, code: str) -> bool:
    runs = select(RUNS.c.id).where(RUNS.c.config["code"].as_string() == code).limit(1)
    with ledger.reading() as connection:
        return connection.execute(runs).first() is not None

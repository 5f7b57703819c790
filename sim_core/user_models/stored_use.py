"""Read from the ledger what stored runs have used: from their results, or else from their checkpoints."""

from __future__ import annotations

import json
from collections.abc import Iterator

from sqlalchemy import ColumnElement, Text, cast, exists, func, select

from quorumlab.sim_core.errors import CheckpointMismatch
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import RUNS, SUMMARIES
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder, Stored, decode
from quorumlab.sim_core.runs.signatures import verified
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.user_models.resuming import Saved
from quorumlab.sim_core.versions.use import Contents, Record

CODE, PROGRAM = (RUNS.c.config[key].as_string() for key in ("code", "program"))
USED = cast(SUMMARIES.c.details["used"], Text)
RESULTS = RUNS.join(SUMMARIES, RUNS.c.id == SUMMARIES.c.run)


def codes_of(ledger: Ledger, contents: Contents, program: str) -> list[str]:
    """Return the codes of a program's runs that may fit a version, going by one result. The latest is first."""
    runs = (
        select(RUNS.c.id, CODE.label("code"), SUMMARIES.c.horizon, USED.label("used"))
        .select_from(RUNS.outerjoin(SUMMARIES, RUNS.c.id == SUMMARIES.c.run))
        .where(program == PROGRAM, RUNS.c.steps > 0)
        .subquery()
    )
    codes = select(runs.c.code, func.count(runs.c.horizon), func.min(runs.c.used))
    with ledger.reading() as connection:
        rows = connection.execute(codes.group_by(runs.c.code).order_by(func.max(runs.c.id).desc()))
        return [code for code, n, text in rows if not n or contents.agrees_with(_record(text))]


def records_of(ledger: Ledger, code: str, program: str) -> list[Record]:
    """Return the records of a program's begun runs with a code. A run without one gives an empty one."""
    saved = list(_at_checkpoints(ledger, code, program))
    return [*map(_record, _texts(ledger, code, program)), *saved]


def has_runs_of_other_files(ledger: Ledger, contents: Contents, code: str, program: str) -> bool:
    """Return whether a run with a code has used what a version has differently, or may have.

    Runs without a record were made with the very files from which their code was derived.
    """
    return not all(map(contents.agrees_with, filter(None, records_of(ledger, code, program))))


def _of(code: str, program: str) -> ColumnElement[bool]:
    condition: ColumnElement[bool] = (code == CODE) & (program == PROGRAM)
    return condition


def _record(text: str | None) -> Record:
    return json.loads(text or "null") or {}


def _texts(ledger: Ledger, code: str, program: str) -> list[str | None]:
    texts = select(USED).select_from(RESULTS).where(_of(code, program)).distinct()
    with ledger.reading() as connection:
        return list(connection.execute(texts).scalars())


def _at_checkpoints(ledger: Ledger, code: str, program: str) -> Iterator[Record]:
    """Yield the records of the runs that have steps beyond their last result."""
    has_result = exists().where(SUMMARIES.c.run == RUNS.c.id, SUMMARIES.c.horizon >= RUNS.c.steps)
    begun = select(RUNS.c.id, RUNS.c.run_key, RUNS.c.steps).where(RUNS.c.steps > 0, ~has_result)
    with ledger.reading() as connection:
        runs = connection.execute(begun.where(_of(code, program))).all()
    places = ledger.checkpoints_of([run.id for run in runs]) if runs else {}
    for run, key, steps in runs:
        place = dict(places[run]).get(steps)
        yield {} if place is None else _saved_record(ledger, key, place)


def _saved_record(ledger: Ledger, key: str, place: Stored) -> Record:
    model, folder = (
        load_model("external"),
        CheckpointFolder(Workspace(ledger.workspace).checkpoints),
    )
    try:
        content = verified(folder.read(place), key, model, place.name)
        return Saved.of(decode(content, key, model).state).used
    except CheckpointMismatch:  # the run says so when it starts over
        return {}

"""Check the rules of a valid ledger with Great Expectations."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

from sqlalchemy import URL

from quorumlab.sim_core.errors import ValidationFailed
from quorumlab.sim_core.ledger.engine import reading_url
from quorumlab.sim_core.ledger.expectations import Rules, Run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.validation import (
    Broken,
    ValidationReport,
    ask_database,
    validate_runs,
)
from quorumlab.tasks.validation.library import imported_quietly, new_context

ADDRESS = "QUORUMLAB_LEDGER"
"""Placeholder for the database URL, so that Great Expectations never shows its password."""


def validate_with_great_expectations(
    ledger: Ledger, runs: Sequence[Run], on_progress: Callable[[int], None] = lambda _: None
) -> ValidationReport:
    """Return the report on finished runs, see `validate_runs`.

    Raises:
        ValidationFailed: the database does not answer, or an expectation cannot be checked.
    """
    if not runs:
        return validate_runs(ledger, runs)
    with _source(reading_url(ledger.engine)) as source:
        return validate_runs(ledger, runs, partial(_ask, source, ledger), on_progress)


@contextmanager
def _source(url: URL) -> Iterator[Any]:
    """Open the database as a Great Expectations data source.

    Uses the generic SQL source, because the PostgreSQL one rejects socket URLs.
    """
    with imported_quietly() as great_expectations:
        from great_expectations.datasource.fluent.interfaces import TestConnectionError

        address = url.render_as_string(hide_password=False)
        context = new_context(great_expectations, runtime_environment={ADDRESS: address})
        try:
            source = context.data_sources.add_sql("ledger", connection_string=f"${{{ADDRESS}}}")
            engines = source.get_engine(), source.get_execution_engine().engine
        except TestConnectionError as error:
            raise ValidationFailed(place=repr(url), reason=error) from None
    try:
        yield source
    finally:
        source.get_execution_engine().close()
        for engine in engines:
            engine.dispose()


def _ask(source: Any, ledger: Ledger, rules: Rules, runs: Sequence[Run]) -> Iterator[Broken]:
    """Expect that no rule finds a violation in these runs. If one does, the database names them all.

    `UnexpectedRowsExpectation` would execute each query twice, and return only its first rows.
    """
    with imported_quietly() as great_expectations:
        has_no_rows = great_expectations.expectations.ExpectTableRowCountToEqual(value=0)
    asset = source.add_query_asset(f"runs from {runs[0]['id']}", rules.violations(runs))
    batch = asset.add_batch_definition_whole_table("violations").get_batch()
    outcome = batch.validate(has_no_rows)
    if not outcome.result:
        raise ValidationFailed(place=repr(ledger.engine.url), reason=_reason(outcome))
    if not outcome.success:
        yield from ask_database(ledger, rules, runs)


def _reason(outcome: Any) -> str:
    """Return why an expectation could not be checked, without the query that follows it."""
    errors = [each["exception_message"] for each in outcome.exception_info.values()]
    return "; ".join(error.partition("\n")[0] for error in errors)

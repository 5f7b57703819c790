"""Validate the ledger of an experiment with Great Expectations (the only import of it)."""

from __future__ import annotations

import os
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from typing import Any

from sqlalchemy import URL

from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.sim_core.errors import ConfigurationError, ValidationFailed
from quorumlab.sim_core.ledger.engine import reading_url
from quorumlab.sim_core.ledger.expectations import Rules, Run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.validation import (
    Broken,
    Failure,
    ValidationReport,
    ask_database,
    validate_runs,
)
from quorumlab.sim_core.messages import shortened
from quorumlab.sim_core.metrics.names import under_own_names

MAX_REASON = 400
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


def own_expectations(expectations: Sequence[OwnExpectation]) -> list[Any]:
    """Return a user's expectations as objects of Great Expectations.

    Raises:
        ConfigurationError: an expectation is unknown, has wrong arguments, or is not row-wise.
    """
    with _library():
        from great_expectations.exceptions.exceptions import GreatExpectationsError
        from great_expectations.expectations.expectation import (
            ColumnMapExpectation,
            ColumnPairMapExpectation,
            MulticolumnMapExpectation,
        )
        from great_expectations.expectations.expectation_configuration import (
            ExpectationConfiguration,
        )

        of_rows = ColumnMapExpectation, ColumnPairMapExpectation, MulticolumnMapExpectation
        found = []
        for place, each in enumerate(expectations):
            name = " ".join([each.type, *(f"{key}={value}" for key, value in each.kwargs.items())])
            wanted = ExpectationConfiguration(each.type, dict(each.kwargs), meta={"name": name})
            try:
                made = wanted.to_domain_obj()
            except (GreatExpectationsError, ValueError) as error:
                reason = shortened(str(error), MAX_REASON)
                raise ConfigurationError(f"validation.expectations.{place}: {reason}") from None
            if not isinstance(made, of_rows):
                raise ConfigurationError(
                    f"validation.expectations.{place}: {each.type} checks the whole table, not single runs"
                )
            found.append(made)
        return found


def check_results(
    runs: Sequence[Run], expectations: Sequence[OwnExpectation]
) -> tuple[Failure, ...]:
    """Return the runs whose metrics fail the user's expectations.

    Raises:
        ConfigurationError: see `own_expectations`.
        ValidationFailed: no run has such a metric.
    """
    import pandas as pd

    failed = []
    suite = own_expectations(expectations)
    table = pd.DataFrame(
        [{"run": run.run_key, **under_own_names(run.metrics, ["run"])} for run in runs]
    )
    with _library() as great_expectations:
        source = _context(great_expectations).data_sources.add_pandas("results")
        definition = source.add_dataframe_asset("results").add_batch_definition_whole_dataframe(
            "all"
        )
        outcomes = definition.get_batch({"dataframe": table}).validate(
            great_expectations.ExpectationSuite("results", expectations=suite),
            result_format={"result_format": "COMPLETE", "unexpected_index_column_names": ["run"]},
        )
    for outcome in outcomes.results:
        name = outcome.expectation_config.meta["name"]
        if not outcome.result:
            known = ", ".join(table.columns[1:])
            raise ValidationFailed(f"{name}: no such metric. Available: {known}")
        if outcome.success:
            continue
        broken = outcome.result.get("unexpected_index_list")
        if not broken:  # the type of a column of numbers is checked for all rows at once
            found = outcome.result.get("observed_value")
            broken = [{"run": run.run_key, "the column": found} for run in runs]
        for row in broken:
            values = ", ".join(f"{key} is {value}" for key, value in row.items() if key != "run")
            failed.append(Failure(name, row["run"], values))
    return tuple(failed)


@contextmanager
def _library() -> Iterator[Any]:
    """Import Great Expectations with its warnings and analytics turned off."""
    os.environ.setdefault("GX_ANALYTICS_ENABLED", "false")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        import great_expectations

        yield great_expectations


def _context(great_expectations: Any, **options: Any) -> Any:
    context = great_expectations.get_context(mode="ephemeral", **options)
    context.variables.progress_bars = {"globally": False, "metric_calculations": False}
    return context


@contextmanager
def _source(url: URL) -> Iterator[Any]:
    """Open the database as a Great Expectations data source.

    Uses the generic SQL source, because the PostgreSQL one rejects socket URLs.
    """
    with _library() as great_expectations:
        from great_expectations.datasource.fluent.interfaces import TestConnectionError

        address = url.render_as_string(hide_password=False)
        context = _context(great_expectations, runtime_environment={ADDRESS: address})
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
    """Run the validation queries on these runs and yield the violations.

    Great Expectations returns only the first rows of a query. So it decides whether the runs
    pass, and if they do not, the database names them all.
    """
    import great_expectations

    asset = source.add_query_asset(f"runs from {runs[0]['id']}", rules.batch(runs).strip())
    batch = asset.add_batch_definition_whole_table("runs").get_batch()
    expectations = [
        _no_rows()(unexpected_rows_query=query.by_run, meta={"name": query.name})
        for query in rules.queries
    ]
    suite = great_expectations.ExpectationSuite("ledger", expectations=expectations)
    broken: dict[tuple[str, str], Broken] = {}
    for outcome in batch.validate(suite, result_format="COMPLETE").results:
        name = outcome.expectation_config.meta["name"]
        if outcome.success:
            continue
        if not outcome.result:
            reason = f"{name!r}: {outcome.exception_info}"
            raise ValidationFailed(place=repr(ledger.engine.url), reason=reason)
        for row in outcome.result["details"]["unexpected_rows"]:
            broken[name, row["run_id"]] = name, row["run_id"], row["places"], row["detail"]
    if broken:
        broken |= {each[:2]: each for each in ask_database(ledger, rules, runs)}
    yield from broken.values()


@cache
def _no_rows() -> Any:
    """Return an expectation that a query finds no rows. The built-in one runs each query twice."""
    from great_expectations.expectations.core.unexpected_rows_expectation import (
        UnexpectedRowsExpectation,
    )

    rows, count = UnexpectedRowsExpectation.metric_dependencies

    class ExpectNoRows(UnexpectedRowsExpectation):
        metric_dependencies = (rows,)

        def _validate(self, metrics: dict[str, Any], *more: Any, **options: Any) -> Any:
            return super()._validate(metrics | {count: len(metrics[rows])}, *more, **options)

    return ExpectNoRows

"""Check the results of runs against the user's `validation.expectations`."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from typing import Any

from quorumlab.sim_core.config.validation import RUNS, OwnExpectation
from quorumlab.sim_core.errors import ConfigurationError, UserError, ValidationFailed
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.validation_report import CRITICAL, ValidationReport
from quorumlab.sim_core.text.messages import expect_known, shortened
from quorumlab.tasks.validation.library import imported_quietly
from quorumlab.tasks.validation.suites import Judged, suite_result

MAX_REASON = 400
NEEDS_SQL = re.compile(r"like_pattern|other_table|query_results")
SET_HERE = ("batch_id", "catch_exceptions", "condition_parser", "result_format", "severity")
"""Arguments that say how to run an expectation, not what it demands."""
CORRECT_IT = "The runs are stored. Correct validation.expectations, and repeat the command"


def own_expectations(expectations: Sequence[OwnExpectation]) -> list[Any]:
    """Return a user's expectations as objects of Great Expectations.

    Raises:
        ConfigurationError: an expectation is unknown, has wrong arguments, or needs a database.
    """
    with imported_quietly():
        from great_expectations.exceptions.exceptions import GreatExpectationsError

        found = []
        for place, each in enumerate(expectations):
            try:
                found.append(_for_the_library(each))
            except (GreatExpectationsError, ValueError, TypeError) as error:
                reason = shortened(str(error), MAX_REASON)
                raise ConfigurationError(f"validation.expectations.{place}: {reason}") from None
        return found


def _for_the_library(own: OwnExpectation) -> Any:
    from great_expectations.expectations.expectation_configuration import ExpectationConfiguration
    from great_expectations.expectations.metadata_types import FailureSeverity

    if NEEDS_SQL.search(own.type):
        raise ValueError(
            f"{own.type} works only in SQL. Choose an expectation that supports pandas"
        )
    kwargs = {key: value for key, value in own.kwargs.items() if key not in SET_HERE}
    for key, value in kwargs.items():
        if isinstance(value, dict) and "$PARAMETER" in value:
            raise ValueError(f"{key} is a parameter of the suite. Write its value instead")
    return ExpectationConfiguration(
        own.type, kwargs, description=own.description, severity=FailureSeverity(own.level)
    ).to_domain_obj()


def check_expectations(
    ledger: Ledger,
    runs: Sequence[Run],
    expectations: Sequence[OwnExpectation],
    *,
    breaking_rules: Collection[str] = (),
    are_all: bool = True,
) -> ValidationReport:
    """Return the report on the user's expectations, with a suite for each table.

    `breaking_rules` has the keys of runs that break a rule of the ledger. Only their metrics are read.
    If `are_all` is false, more runs will follow. A table or column that no run has yet may then still
    come, so its checks are skipped.

    Raises:
        ConfigurationError: see `own_expectations`.
        ValidationFailed: no run has such a table or column.
        WorkspaceError: the file of a table is missing or damaged.
    """
    report = ValidationReport(success=True, expectations=(), failed=())
    if not runs or not expectations:
        return report
    from quorumlab.tasks.validation.table_checks import Check, check_table  # imports pandas
    from quorumlab.tasks.validation.tables import table_names

    checks = list(map(Check, expectations, own_expectations(expectations)))
    tables = table_names(runs)
    sound = [run for run in runs if run.run_key not in breaking_rules]
    for table in dict.fromkeys(each.table for each in expectations):
        own = [check for check in checks if check.own.table == table]
        if not _are_known(own[0].own, "table", [table], tables, must_be=are_all):
            continue
        with imported_quietly() as great_expectations:
            columns = check_table(great_expectations, ledger, runs if table == RUNS else sound, own)
        if table == RUNS or (columns and len(sound) == len(runs)):
            own = [
                c
                for c in own
                if _are_known(c.own, "column", c.own.columns, columns, must_be=are_all)
            ]
        else:
            for check in own:
                check.n_runs_without_rows += len(runs) - len(sound)
        for check in (each for each in own if each.errors and all(each.errors)):
            if check.own.level == CRITICAL and are_all:
                reason = shortened(str(check.errors[0]), MAX_REASON)
                raise ValidationFailed(
                    f"{check.own.name} cannot be checked in any run: {reason}",
                    advice=f"{CORRECT_IT}. For a column of times, write bounds like 2024-01-31T00:00:00",
                )
            if not are_all:  # a later run may show that the rule is sound
                own = [each for each in own if each is not check]
        report += _report(table, [check.judged(runs) for check in own])
    return report


def _are_known(
    own: OwnExpectation, what: str, names: Iterable[str], known: Sequence[str], *, must_be: bool
) -> bool:
    try:
        expect_known(what, names, known)
    except UserError as error:
        if must_be:
            raise ValidationFailed(
                f"{own.name}: {error}",
                advice=CORRECT_IT,
            ) from None
        return False
    return True


def _report(table: str, judged: Sequence[Judged]) -> ValidationReport:
    failed = tuple(f for each in judged if each.rule.severity == CRITICAL for f in each.failures)
    return ValidationReport(
        success=not failed,
        expectations=tuple(each.rule.name for each in judged),
        failed=failed,
        rules=tuple(each.rule for each in judged),
        warnings=tuple(
            f for each in judged if each.rule.severity != CRITICAL for f in each.failures
        ),
        suites=(suite_result(_suite_name(table), table, judged),),
    )


def _suite_name(table: str) -> str:
    """Return a name that serves for files and links, and that no other table gets."""
    plain = re.sub(r"[^a-z0-9]", "_", table.lower())[:60]
    return f"results-{plain}" + ("" if plain == table else f"-{content_hash(table)[:6]}")

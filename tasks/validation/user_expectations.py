"""Check the results of runs against the user's `validation.expectations`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.sim_core.errors import ConfigurationError, ValidationFailed
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.validation import (
    Failure,
)
from quorumlab.sim_core.metrics.names import under_own_names
from quorumlab.sim_core.text.messages import shortened
from quorumlab.tasks.validation.library import imported_quietly, new_context

MAX_REASON = 400


def own_expectations(expectations: Sequence[OwnExpectation]) -> list[Any]:
    """Return a user's expectations as objects of Great Expectations.

    Raises:
        ConfigurationError: an expectation is unknown, has wrong arguments, or is not row-wise.
    """
    with imported_quietly():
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
    runs: Sequence[Run], expectations: Sequence[OwnExpectation], *, are_all: bool = True
) -> tuple[Failure, ...]:
    """Return the runs whose metrics fail the user's expectations.

    Unless these `are_all` runs, a metric that none has may still come, and its checks are left for then.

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
    with imported_quietly() as great_expectations:
        source = new_context(great_expectations).data_sources.add_pandas("results")
        definition = source.add_dataframe_asset("results").add_batch_definition_whole_dataframe(
            "all"
        )
        outcomes = definition.get_batch({"dataframe": table}).validate(
            great_expectations.ExpectationSuite("results", expectations=suite),
            result_format={"result_format": "COMPLETE", "unexpected_index_column_names": ["run"]},
        )
    for outcome in outcomes.results:
        name = outcome.expectation_config.meta["name"]
        if not outcome.result and are_all:
            known = ", ".join(table.columns[1:])
            raise ValidationFailed(f"{name}: no such metric. Available: {known}")
        if outcome.success or not outcome.result:
            continue
        broken = outcome.result.get("unexpected_index_list")
        if not broken:  # the type of a column of numbers is checked for all rows at once
            found = outcome.result.get("observed_value")
            broken = [{"run": run.run_key, "the column": found} for run in runs]
        for row in broken:
            values = ", ".join(f"{key} is {value}" for key, value in row.items() if key != "run")
            failed.append(Failure(name, row["run"], values))
    return tuple(failed)

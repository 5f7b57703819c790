"""Load Great Expectations, which takes seconds, only when it is used."""

from __future__ import annotations

import logging
import os
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas as pd


@contextmanager
def imported_quietly() -> Iterator[Any]:
    """Import Great Expectations with its warnings and analytics turned off."""
    os.environ.setdefault("GX_ANALYTICS_ENABLED", "false")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        import great_expectations

        # The import sets this logger's level to INFO. A calling program would then receive INFO
        # records even if it asked for warnings only.
        logging.getLogger("great_expectations.data_context.types.base").setLevel(logging.NOTSET)
        yield great_expectations


def import_library() -> None:
    """Import Great Expectations in advance, including the modules that its first context needs."""
    with imported_quietly() as great_expectations:
        new_context(great_expectations)


def new_context(great_expectations: Any, **options: Any) -> Any:
    """Return a context that stores nothing and shows no progress bars."""
    context = great_expectations.get_context(mode="ephemeral", **options)
    context.variables.progress_bars = {"globally": False, "metric_calculations": False}
    return context


def batches_of_frames(great_expectations: Any) -> Callable[[pd.DataFrame], Any]:
    """Return a function that wraps a data frame as a batch. Only the latest batch is usable."""
    asset = (
        new_context(great_expectations).data_sources.add_pandas("runs").add_dataframe_asset("rows")
    )
    definition = asset.add_batch_definition_whole_dataframe("all")
    return lambda rows: definition.get_batch({"dataframe": rows})


def error_of(outcome: Any) -> str | None:
    """Return the error that prevented evaluating an expectation, or None.

    Only the first line of each message is kept, which omits any SQL query.
    """
    info = outcome.exception_info or {}
    errors = [info] if "raised_exception" in info else info.values()
    messages = {str(error["exception_message"]) for error in errors if error["raised_exception"]}
    return "; ".join(sorted({message.strip().partition("\n")[0] for message in messages})) or None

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

        # It sets this one to INFO, which would reach a caller who has asked for warnings only.
        logging.getLogger("great_expectations.data_context.types.base").setLevel(logging.NOTSET)
        yield great_expectations


def import_library() -> None:
    """Import Great Expectations ahead of its use, with what its first context would import."""
    with imported_quietly() as great_expectations:
        new_context(great_expectations)


def new_context(great_expectations: Any, **options: Any) -> Any:
    """Return a context that stores nothing and shows no progress bars."""
    context = great_expectations.get_context(mode="ephemeral", **options)
    context.variables.progress_bars = {"globally": False, "metric_calculations": False}
    return context


def batches_of_frames(great_expectations: Any) -> Callable[[pd.DataFrame], Any]:
    """Return a function that makes a batch of a data frame. Only its latest batch can be used."""
    asset = (
        new_context(great_expectations).data_sources.add_pandas("runs").add_dataframe_asset("rows")
    )
    definition = asset.add_batch_definition_whole_dataframe("all")
    return lambda rows: definition.get_batch({"dataframe": rows})


def error_of(outcome: Any) -> str | None:
    """Return why the library could not evaluate an expectation, without any query that follows."""
    info = outcome.exception_info or {}
    errors = [info] if "raised_exception" in info else info.values()
    texts = {str(each["exception_message"]) for each in errors if each["raised_exception"]}
    return "; ".join(sorted({text.strip().partition("\n")[0] for text in texts})) or None

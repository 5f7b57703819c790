"""Load Great Expectations, which takes seconds, only when it is used."""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


@contextmanager
def imported_quietly() -> Iterator[Any]:
    """Import Great Expectations with its warnings and analytics turned off."""
    os.environ.setdefault("GX_ANALYTICS_ENABLED", "false")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        import great_expectations

        yield great_expectations


def new_context(great_expectations: Any, **options: Any) -> Any:
    """Return a context that stores nothing and shows no progress bars."""
    context = great_expectations.get_context(mode="ephemeral", **options)
    context.variables.progress_bars = {"globally": False, "metric_calculations": False}
    return context

"""Results that can replace the return value of Mesa's `batch_run`."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any

from quorumlab.flows.python.reading.results import Results


class BatchResults(Results):
    """Results that are also a sequence of rows, so that `pd.DataFrame(results)` works.

    `quorumlab.run` returns this class only if it is called with `parameters`. `Results` itself is
    not iterable, because Prefect and pandas would take it for a collection and unpack it.
    """

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return iter(self._rows)

    def __len__(self) -> int:
        return len(self._rows)

    def __getitem__(self, index: Any) -> Any:
        return self._rows[index]

    def __bool__(self) -> bool:
        # Without this method, `__len__` would make results with no rows falsy.
        return True

    @cached_property
    def _rows(self) -> list[dict[str, Any]]:
        from quorumlab.sim_core.results.views.batch_rows import batch_rows

        return list(batch_rows(self._workspace, self._results.reported.all_runs))

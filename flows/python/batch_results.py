"""Results that can stand where those of Mesa's `batch_run` stood."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any

from quorumlab.flows.python.results import Results


class BatchResults(Results):
    """Results that are also rows, for `pd.DataFrame(results)`.

    Only a call with `parameters` returns these. Prefect and pandas would treat the results of older
    programs differently if they were iterable.
    """

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return iter(self._rows)

    def __len__(self) -> int:
        return len(self._rows)

    def __getitem__(self, index: Any) -> Any:
        return self._rows[index]

    def __bool__(self) -> bool:
        # Results without rows must not be false, as `__len__` would make them.
        return True

    @cached_property
    def _rows(self) -> list[dict[str, Any]]:
        from quorumlab.sim_core.analysis.batch_rows import batch_rows

        return list(batch_rows(self.folder.parents[1], self._results.records))

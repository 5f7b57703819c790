"""Send a job with a very large number of runs to the publisher.

While it serializes a value, pickle keeps a memo of every object that it has seen. For an
experiment's records, the memo takes more memory than the records do. The records are therefore
pickled a thousand at a time, and the rest of the job refers to them by index. Unpickling a `Parcel`
yields the original job:

    pickle.loads(pickle.dumps(Parcel(job, records))) == job
"""

from __future__ import annotations

import io
import pickle  # noqa: TID251 - only for our own child process
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from quorumlab.sim_core.ledger.run_queries import parts_of
from quorumlab.sim_core.results.records.record import RunRecord


@dataclass(frozen=True)
class Parcel:
    """A wrapper that reduces the memory needed to pickle a value that contains many records."""

    content: object
    records: Sequence[RunRecord]

    def __reduce__(self) -> tuple[Any, ...]:
        indexes = {id(record): index for index, record in enumerate(self.records)}

        class Pickler(pickle.Pickler):
            def persistent_id(self, value: object) -> int | None:
                return indexes.get(id(value))

        rest = io.BytesIO()
        Pickler(rest).dump(self.content)
        indexes.clear()
        parts = [zlib.compress(pickle.dumps(part), 1) for part in parts_of(self.records)]
        return _unpack, (rest.getvalue(), parts)


def _unpack(rest: bytes, parts: Sequence[bytes]) -> object:
    records: list[RunRecord] = []
    for part in parts:
        records += pickle.loads(zlib.decompress(part))  # noqa: S301

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, place: int) -> RunRecord:
            return records[place]

    return Unpickler(io.BytesIO(rest)).load()

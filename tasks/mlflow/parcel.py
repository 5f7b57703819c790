"""Hand a job with very many runs to the publisher.

Until it is done, pickle remembers every object that it has seen. For the records of an experiment,
that takes more memory than they do themselves. So they are pickled a thousand at a time, and the
rest of the job refers to them by their places. The publisher receives the job itself:

    pickle.loads(pickle.dumps(Parcel(job, records))) == job
"""

from __future__ import annotations

import io
import pickle  # noqa: TID251 - only for our own child process
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.ledger.run_queries import parts_of


@dataclass(frozen=True)
class Parcel:
    """A value that refers to many records, as it is sent."""

    content: object
    records: Sequence[RunRecord]

    def __reduce__(self) -> tuple[Any, ...]:
        places = {id(record): place for place, record in enumerate(self.records)}

        class Pickler(pickle.Pickler):
            def persistent_id(self, value: object) -> int | None:
                return places.get(id(value))

        rest = io.BytesIO()
        Pickler(rest).dump(self.content)
        places.clear()
        parts = [zlib.compress(pickle.dumps(part), 1) for part in parts_of(self.records)]
        return _unpacked, (rest.getvalue(), parts)


def _unpacked(rest: bytes, parts: Sequence[bytes]) -> object:
    records: list[RunRecord] = []
    for part in parts:
        records += pickle.loads(zlib.decompress(part))  # noqa: S301

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, place: int) -> RunRecord:
            return records[place]

    return Unpickler(io.BytesIO(rest)).load()

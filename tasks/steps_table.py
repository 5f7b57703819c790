"""Write `steps.parquet`: in a side process if one is waiting, while the driver writes other files."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from uuid import uuid4

from quorumlab.sim_core.analysis.frames import steps_in_parts
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.errors import WorkerDied
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.tasks.session import LOG, Session
from quorumlab.tasks.side_process import READING
from quorumlab.tasks.validation_process import LedgerJob

STEPS = "steps.parquet"


@contextmanager
def writing_steps(session: Session, records: Sequence[RunRecord]) -> Iterator[Callable[[], Path]]:
    """Begin the table. Yield a function that returns its path once it is complete.

    If the side process fails, that function writes the table itself, and raises what goes wrong.
    """
    path = session.folder / STEPS
    draft = path.with_name(f".steps-{uuid4().hex}")
    job = LedgerJob(session.workspace, session.config.ledger, partial(_write, draft, records))
    try:
        with READING.serving() as submit:
            written = submit(job) if submit else None

            @cache
            def complete() -> Path:
                if written is not None:
                    try:
                        written.result()
                        return draft.replace(path)
                    except (WorkerDied, OSError) as error:
                        LOG.info("the driver writes %s: %s", STEPS, error)
                _write(path, records, session.ledger)
                return path

            yield complete
    finally:
        for left in session.folder.glob(f"*{draft.name}*"):  # by a process that was killed
            left.unlink(missing_ok=True)


def _write(path: Path, records: Sequence[RunRecord], ledger: Ledger) -> None:
    from quorumlab.sim_core.analysis.steps_file import write_steps  # imports pandas

    write_steps(path, partial(steps_in_parts, ledger, records))

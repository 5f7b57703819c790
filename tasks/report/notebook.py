"""Format findings as the output of a notebook cell."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.results.records.record import RunRecord, whole_runs
from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.report.templates import template

MAX_ROWS = 12


def notebook_view(
    name: str, records: Sequence[RunRecord], found: Findings, image: str | None
) -> str:
    """Return HTML that inherits the notebook's style, and needs no script or internet access.

    Args:
        name: The experiment's name.
        records: The experiment's runs.
        found: The findings to show.
        image: The answer's figure as an element of HTML, if there is one.
    """
    records = whole_runs(records)
    tables = found.overview()[1 if found.glance else 0 :]
    return template("notebook").render(
        name=name,
        n_runs=len(records),
        n_finished=sum(record.state == State.FINISHED for record in records),
        error=next((record.error.partition("\n")[0] for record in records if record.error), None),
        found=found,
        tables=[table.head(MAX_ROWS) for table in tables],
        image=image,
    )

"""Format findings as the output of a notebook cell."""

from __future__ import annotations

from quorumlab.sim_core.answers.findings import Findings
from quorumlab.sim_core.results.runs import Runs
from quorumlab.tasks.report.templates import template

MAX_ROWS = 12


def notebook_view(name: str, runs: Runs, found: Findings, image: str | None) -> str:
    """Return HTML that inherits the notebook's style, and needs no script or internet access.

    Args:
        name: The experiment's name.
        runs: The experiment's runs.
        found: The findings to show.
        image: The answer's figure as an element of HTML, if there is one.
    """
    runs = runs.whole
    tables = found.overview()[1 if found.glance else 0 :]
    return template("notebook").render(
        name=name,
        n_runs=len(runs),
        n_finished=len(runs.finished),
        error=next((error.partition("\n")[0] for error in runs.error if error), None),
        found=found,
        tables=[table.head(MAX_ROWS) for table in tables],
        image=image,
    )

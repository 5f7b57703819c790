"""`new.compare(old)` in Python, which gives the rows of `quorumlab compare NEW --against OLD`.

A name does not identify results that a program holds: when a notebook's cell is run again, the new
experiment takes the name, and the old one gets a date. So each is found by the time at which it began.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pandas as pd
from rich.console import Console

from quorumlab.flows.cli.commands.compare_against import compare_against
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.flow_run_names import experiment_called
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.runs.slices import Where


def changes_frame(
    workspace: Path,
    old: Experiment | str,
    new: Experiment,
    *,
    metrics: Sequence[str],
    alpha: float | None,
    smallest_effect: float | None,
    group: str | None,
    where: Where,
) -> pd.DataFrame:
    """Return a row for each point and metric, with the answer in `attrs["sentence"]`.

    Raises:
        UserError: an experiment is gone, both are the same, or they have no point in common.
    """
    with opened(workspace) as (_, ledger):
        before = _name_now(ledger, old)
        after = _name_now(ledger, new)
        if before == after:
            raise UserError(
                f"both results are of the experiment {after}, which would be compared with itself. "
                "To keep two versions apart, give each call its own name=..."
            )
        report, about = compare_against(
            ledger,
            before,
            after,
            Console(quiet=True),
            metrics=metrics,
            alpha=alpha,
            smallest_effect=[] if smallest_effect is None else [f"{100 * smallest_effect:.12g}%"],
            group=group,
            where=where,
        )
    frame = pd.DataFrame(report.rows())
    frame.attrs = {"sentence": "\n".join(about["answer"]), "notes": about["notes"]}
    return frame


def _name_now(ledger: Ledger, experiment: Experiment | str) -> str:
    if isinstance(experiment, str):
        return experiment_called(ledger, experiment)
    for each in ledger.experiments():
        if each.created_at == experiment.created_at:
            return each.name
    raise UserError(
        f"the experiment {experiment.name} of these results has been deleted. Run it again"
    )

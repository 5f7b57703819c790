"""Choose what `compare` answers about the experiments that it is given."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rich.console import Console

from quorumlab.flows.cli.commands.compare import OTHER_VERSION, compare_experiments
from quorumlab.flows.cli.commands.compare_against import compare_against, have_same_points
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.flow_run_names import experiment_called
from quorumlab.sim_core.ledger.store import Ledger

OF_PAIRS = ("metrics", "alpha", "smallest_effect", "deterministic", "group", "html_file", "where")
OF_ONE_BASELINE = {
    "baseline": "--baseline",
    "percentiles": "--percentile",
    "tradeoff": "--tradeoff",
    "bands": "--bands",
}


def compare_stored(
    ledger: Ledger,
    names: Sequence[str],
    console: Console,
    *,
    against: str | None = None,
    needs_rows: bool = False,
    **asked: Any,
) -> tuple[Report, dict[str, Any]]:
    """Print a comparison, and return its report. `asked` are options of `compare_experiments`.

    Two experiments with the same points are first compared point by point. If the caller
    `needs_rows`, those have one baseline, unless it asks `against` an experiment.

    Raises:
        UserError: a name is unknown, or the options do not go together.
    """
    names = list(dict.fromkeys(experiment_called(ledger, n) for n in names)) or [_latest(ledger)]
    of_pairs = {key: asked[key] for key in OF_PAIRS if key in asked}
    others = [flag for key, flag in OF_ONE_BASELINE.items() if asked.get(key)]
    if against is not None:
        if extra := [*others, *names[1:]]:
            raise UserError(
                f"--against compares each point with its old self. Leave out {extra[0]}"
            )
        return compare_against(
            ledger, experiment_called(ledger, against), names[0], console, **of_pairs
        )
    if len(names) != 2 or asked.get("baseline") or not have_same_points(ledger, *names):
        return compare_experiments(ledger, names, console, **asked)
    old, new = names
    paired = compare_against(ledger, old, new, console, **of_pairs | {"html_file": None})
    command = f"quorumlab compare {new} --against {old}"
    opening = (
        f"\nThe rest, and any file, puts all points side by side. For the above alone: {command}\n"
    )
    try:
        return compare_experiments(ledger, names, console, opening=opening, **asked)
    except UserError as error:
        if error.code != OTHER_VERSION:
            raise
        if needs_rows or others or asked.get("html_file"):
            raise UserError(
                error, advice=f"To save the changes above: {command} --csv FILE"
            ) from error
    return paired


def _latest(ledger: Ledger) -> str:
    if not (experiments := ledger.experiments()):
        raise UserError("this workspace has no experiment yet. Start one with quorumlab run")
    return experiments[0].name

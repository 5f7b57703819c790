"""Apply the user's checks before results decide on further runs."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.validation import finished_runs
from quorumlab.sim_core.runs.run_row import is_damage
from quorumlab.tasks.validation.user_expectations import check_results

OF_THE_SAMPLE = "expect_column_value_z_scores_to_be_less_than"


def steering_checks(config: ExperimentConfig) -> list[OwnExpectation]:
    """Return the checks that no later run can satisfy again. The others wait for the last round."""
    checks = config.validation.expectations if config.validation.mode == "strict" else ()
    return [c for c in checks if c.kwargs.get("mostly", 1) == 1 and c.type != OF_THE_SAMPLE]


def failing_runs(runs: Sequence[Run], config: ExperimentConfig) -> dict[str, str]:
    """Return the keys of the runs that fail those checks, with the first reason of each."""
    if not runs or not (checks := steering_checks(config)):
        return {}
    failures = check_results(runs, checks, are_all=False)
    return {each.run_id: f"{each.expectation}: {each.detail}" for each in reversed(failures)}


def quarantine_failing(ledger: Ledger, name: str, config: ExperimentConfig) -> None:
    """Quarantine the runs that fail today's checks, and release those that only failed earlier ones."""
    runs = finished_runs(ledger, name)
    reasons = failing_runs(runs, config)
    reasons |= {run.run_key: run.error or "" for run in runs if is_damage(run.state, run.error)}
    if reasons or not all(run.is_finished for run in runs):
        ledger.quarantine(name, {r.id: reasons[r.run_key] for r in runs if r.run_key in reasons})

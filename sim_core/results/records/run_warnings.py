"""Warnings that the runs of an experiment raise about its results."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from quorumlab.sim_core.ledger.earlier.plain_warnings import with_sentences_merged
from quorumlab.sim_core.results.events import are_events
from quorumlab.sim_core.results.records.categories import share_outcomes
from quorumlab.sim_core.results.records.chance import replicates_differ, uses_no_randomness
from quorumlab.sim_core.results.records.interventions import intervention_doubts
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import RESOURCES
from quorumlab.sim_core.text.doubts import Doubt, merged

LAST_VALUE = "last-value"
"""A warning of earlier releases, that the name of a list stands for its last value."""
ONLY_CATEGORIES = "only-categories"


def run_warnings(records: Sequence[RunRecord], *, is_exact: bool = False) -> list[Doubt]:
    """Return a warning for each problem in the runs, and one if the replicates are identical.

    `is_exact` declares that the model has no randomness, even if the runs' settings do not say so.
    """
    added = dict.fromkeys(warning for record in records for warning in record.caveats.of_analysis)
    model_warnings = [warning for warning in _of_model(records) if warning.code != LAST_VALUE]
    if any(warning.code == ONLY_CATEGORIES for warning in model_warnings) and _categories_differ(
        records
    ):
        model_warnings = [warning for warning in model_warnings if warning.code != ONLY_CATEGORIES]
    warnings = [*(warning for warning in model_warnings if warning not in added), *added]
    return [*warnings, *intervention_doubts(records), *limitations(records, is_exact=is_exact)]


def _categories_differ(records: Sequence[RunRecord]) -> bool:
    """Return whether some category is a result, and not only a status such as "ok" or a path."""
    finished = [record for record in records if record.state == State.FINISHED]
    return any(share_outcomes(finished))


def _of_model(records: Sequence[RunRecord]) -> list[Doubt]:
    return merged(
        with_sentences_merged(warning for record in records for warning in record.caveats.of_model)
    )


def limitations(records: Sequence[RunRecord], *, is_exact: bool = False) -> Iterator[Doubt]:
    """Yield the warnings that the methods section of a paper must also state."""
    if are_copies(records) and not (is_exact or uses_no_randomness(records)):
        advice = (
            "If the model has no randomness, comparison.deterministic=true makes differences facts."
        )
        if any(record.details.get("gets_no_seed") for record in records):
            advice += f" {_seed_advice(records)}"
        text = "All replicates of each point gave identical results"
        yield Doubt("identical-replicates", text, advice=advice)


def _seed_advice(records: Sequence[RunRecord]) -> str:
    return next(filter(None, (record.details.get("seed_advice") for record in records)), "")


def are_copies(records: Sequence[RunRecord]) -> bool:
    """Return whether there are replicates, and those of each point agree in every metric.

    Metrics that are 0 or 1 can easily agree by chance, so they are not sufficient. Metrics that are
    omitted because of their units count as disagreeing.
    """
    finished = [record for record in records if record.state == State.FINISHED]
    if replicates_differ(finished) or any(None in run.stored.scales.values() for run in finished):
        return False
    points = {record.label: record.metrics for record in finished}
    values = (
        value
        for metrics in points.values()
        for name, value in metrics.items()
        if name not in RESOURCES
    )
    return len(finished) > len(points) and not are_events(values)

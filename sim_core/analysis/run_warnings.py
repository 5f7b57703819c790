"""What the runs of an experiment say against trusting its results."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.events import are_events
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.metrics.names import RESOURCES
from quorumlab.sim_core.run_row import State
from quorumlab.sim_core.simulation import Metrics

if TYPE_CHECKING:
    pass


def run_warnings(records: Sequence[RunRecord]) -> list[str]:
    """Return the warnings that were stored with runs, each once, and one if they are copies."""
    found = list(dict.fromkeys(text for r in records for text in r.details.get("warnings", ())))
    if are_copies(records):
        is_own = records[0].config.get("model") == "external"
        advice = "name its seed: seed_parameter=NAME" if is_own else "check that it uses the seed"
        found.append(
            "all replicates of each point gave identical results, so they say nothing about chance. "
            f"If the model is random, {advice}"
        )
    return found


def are_copies(records: Sequence[RunRecord]) -> bool:
    """Return whether there are replicates, and those of each point agree in every metric.

    Metrics that are 0 or 1 may well agree by chance, so they do not suffice.
    """
    first: dict[str, Metrics] = {}
    finished = [record for record in records if record.state == State.FINISHED]
    for record in finished:
        own = {name: value for name, value in record.metrics.items() if name not in RESOURCES}
        if first.setdefault(record.label, own) != own:
            return False
    return len(finished) > len(first) and not all(are_events(m.values()) for m in first.values())

"""What marks a live run in MLflow, and how it becomes the run with the final results."""

from __future__ import annotations

import math
import time
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.mlflow.additions import LIVE, has_room_for, tags_to_update
from quorumlab.tasks.mlflow.content import Content
from quorumlab.tasks.mlflow.creation import NewRun
from quorumlab.tasks.mlflow.owner import KIND, SUBJECT

if TYPE_CHECKING:
    from mlflow.entities import Run

KINDS = {"point": "live_point", "experiment": "live_experiment"}
"""Kinds of their own keep live runs out of the searches that scripts make for results."""
PLANNED, FINISHED, FAILED = (f"{LIVE}{name}" for name in ("planned", "finished", "failed"))
MEAN = f"{LIVE}mean/"


def is_live(run: Run) -> bool:
    """Return whether a run shows progress and has no results yet."""
    return run.data.tags.get(KIND) in KINDS.values()


def counts(states: Counter[str]) -> dict[str, float]:
    """Return the metrics that count runs, given how many are in each state."""
    return {
        FINISHED: states[State.FINISHED],
        FAILED: states[State.FAILED] + states[State.QUARANTINED],
        PLANNED: states.total(),
    }


class LiveRuns:
    """The live runs among those of an experiment."""

    def __init__(self, runs: Iterable[Run] = ()) -> None:
        """Sort them by subject. One has several if its parameters changed between commands."""
        self._by_subject: dict[str, list[Run]] = {}
        for run in filter(is_live, runs):
            self._by_subject.setdefault(run.data.tags.get(SUBJECT, ""), []).append(run)

    def find(self, content: Content) -> Run | None:
        """Return the one that can show a content. MLflow cannot change a parameter."""
        found = self._by_subject.get(content.subject, ())
        return next((run for run in found if has_room_for(run, content.params)), None)

    def completed_by(self, content: Content, new: NewRun) -> NewRun:
        """Return what to write to a content's live run, or `new` itself if a new run is needed."""
        run = self.find(content)
        if run is None or any(k.startswith(LIVE) or k in run.data.metrics for k, *_ in new.metrics):
            return new
        return new._replace(
            existing=run.info,
            tags=tags_to_update(run, new.tags),
            params={key: value for key, value in new.params.items() if key not in run.data.params},
            metrics=[*new.metrics, *_last_values(run, content)],
            end_ms=run.info.start_time + new.end_ms - new.start_ms,
        )


def _last_values(run: Run, content: Content) -> list[tuple[str, float, int, int]]:
    """Return the ends of the live curves.

    MLflow cannot delete a metric, and its tables show the last value. That must not be a mean over
    only some of the runs, or over quarantined ones.
    """
    final: Mapping[str, float] = {
        **counts(Counter(record.state for record in content.records)),
        **{MEAN + key: value for key, value in content.metrics.items()},
    }
    now = round(1e3 * time.time())
    step = (now - run.info.start_time) // 1_000
    return [
        (last.key, final.get(last.key, math.nan), now, max(step, last.step + 1))
        for last in run.data.to_proto().metrics
        if last.key.startswith(MEAN)
        or last.key in (FINISHED, FAILED)
        or (last.key == PLANNED and not content.lacks_runs)
    ]

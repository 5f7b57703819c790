"""What marks a live run in MLflow, and how it becomes the run with the final results.

A *live* run shows progress while an experiment is simulated. It gets the final results in place, so
that a link which somebody has copied meanwhile keeps working. That is not always possible, because
MLflow can neither change a parameter nor delete a metric. `LiveRuns.completed_by` then asks for a
new run, which replaces the live one.
"""

from __future__ import annotations

import math
import time
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.mlflow.additions import LIVE, has_room_for, record_of, tags_to_update
from quorumlab.tasks.mlflow.content import Content
from quorumlab.tasks.mlflow.creation import NewRun
from quorumlab.tasks.mlflow.names import RESULT
from quorumlab.tasks.mlflow.owner import CONTENT, KIND, SUBJECT, Owner

if TYPE_CHECKING:
    from mlflow.entities import Run

KINDS = {"point": "live_point", "experiment": "live_experiment"}
"""Kinds of their own keep live runs out of the searches that scripts make for results."""
PLANNED, FINISHED, FAILED = (f"{LIVE}{name}" for name in ("planned", "finished", "failed"))
MEAN = f"{LIVE}mean/"


def is_live(run: Run) -> bool:
    """Return whether a run shows progress and has no results yet."""
    return run.data.tags.get(KIND) in KINDS.values()


def live_tags(
    owner: Owner, content: Content, parent: str | None, more: Mapping[str, str]
) -> dict[str, str]:
    """Return the tags of a run that has no results yet."""
    tags = {**owner.tags_of(content, parent), **more, CONTENT: "live", KIND: KINDS[content.kind]}
    return tags | record_of(tags, content.params, (), {})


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
        """Sort the runs by subject. A subject has several if its parameters changed between commands."""
        self._by_subject: dict[str, list[Run]] = {}
        for run in filter(is_live, runs):
            self.add(run)

    def add(self, run: Run) -> None:
        """Add a live run."""
        self._by_subject.setdefault(run.data.tags.get(SUBJECT, ""), []).append(run)

    def find(self, content: Content) -> Run | None:
        """Return the live run that can show a content. MLflow cannot change a parameter."""
        found = (
            run for run in self._by_subject.get(content.subject, ()) if _opens_on(run, content)
        )
        return next((run for run in found if has_room_for(run, content.params)), None)

    def completed_by(self, content: Content, new: NewRun) -> NewRun:
        """Return what to write to a content's live run, or `new` itself if a new run is needed."""
        run = self.find(content)
        metrics = [each for each in new.metrics if not _is_shown_live(each[0], run)]
        if run is None or any(k.startswith(LIVE) or k in run.data.metrics for k, *_ in metrics):
            return new
        return new._replace(
            existing=run.info,
            tags=tags_to_update(run, new.tags),
            params={key: value for key, value in new.params.items() if key not in run.data.params},
            metrics=[*_last_values(run, content), *metrics],
            end_ms=run.info.start_time + new.end_ms - new.start_ms,
        )


def _opens_on(run: Run, content: Content) -> bool:
    """Return whether a comparison with this run would open on its result, if it has one.

    It would open on a count if that was logged before any run had finished and named the results.
    """
    wanted, first = (next(iter(each), "") for each in (content.metrics, run.data.metrics))
    return not wanted.startswith(RESULT) or first in ("", wanted)


def _is_shown_live(key: str, run: Run | None) -> bool:
    """Return whether a metric is the first result of a live point. Its curve ends at the final value."""
    return run is not None and key.startswith(RESULT) and key in run.data.metrics


def _last_values(run: Run, content: Content) -> list[tuple[str, float, int, int]]:
    """Return the ends of the live curves.

    MLflow cannot delete a metric, and its tables show the last value. That must not be a mean over
    only some of the runs, or over quarantined ones.
    """
    final: Mapping[str, float] = {
        **counts(Counter(record.state for record in content.records)),
        **content.metrics,
        **{MEAN + key: value for key, value in content.metrics.items()},
    }
    now = round(1e3 * time.time())
    step = (now - run.info.start_time) // 1_000
    return [
        (last.key, final.get(last.key, math.nan), now, max(step, last.step + 1))
        for last in run.data.to_proto().metrics
        if last.key.startswith((RESULT, MEAN))
        or last.key in (FINISHED, FAILED)
        or (last.key == PLANNED and not content.lacks_runs)
    ]

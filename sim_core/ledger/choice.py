"""Choose the attempt that serves an experiment. All functions take the attempts at one run.

In order of preference, the experiment takes a stored result, waits for another command, continues
from a checkpoint, or starts at step 0.
"""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config.ledger import DETAILS
from quorumlab.sim_core.ledger.attempts import Attempt, Result
from quorumlab.sim_core.ledger.row_checks import kept_kinds
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.runs.run_files import RunFiles
from quorumlab.sim_core.runs.run_row import WITH_RESULT, State
from quorumlab.sim_core.runs.simulate import RunSpec


def with_result(spec: RunSpec, attempts: Sequence[Attempt]) -> Attempt | None:
    """Return the attempt whose result answers a run. A damaged one gets no new experiments."""
    for attempt in attempts:
        if (
            attempt.result is not None
            and (is_own_result(spec, attempt) or _can_share(spec, attempt, attempt.result))
            and _has_detail(spec, attempt)
            and Provenance.of(spec.model).can_reuse(vars(spec.config), attempt.result.details)
        ):
            return attempt
    return None


def _can_share(spec: RunSpec, attempt: Attempt, result: Result) -> bool:
    if attempt.state == State.QUARANTINED:
        return False
    if (workspace := getattr(spec.config, "workspace", None)) is None:  # it keeps no files there
        return True
    folder = RunFiles(workspace.expanduser()).of(spec.run_key, spec.steps, attempt.number)
    return Provenance.of(spec.model).can_share(spec.config, result.details, folder)


def is_own_result(spec: RunSpec, attempt: Attempt) -> bool:
    """Return whether the experiment points to an attempt's result already."""
    return attempt.linked_state in WITH_RESULT and attempt.linked_horizon == spec.steps


def to_wait_for(spec: RunSpec, attempts: Sequence[Attempt]) -> str | None:
    """Return the experiment whose command is simulating steps that a run needs."""
    for attempt in attempts:
        if attempt.busy_with is not None and _has_detail(spec, attempt):
            experiment, horizon = attempt.busy_with
            if attempt.steps < spec.steps or horizon <= spec.steps:
                return experiment
    return None


def to_simulate(spec: RunSpec, attempts: Sequence[Attempt]) -> Attempt | None:
    """Return the attempt with the latest checkpoint, or else an empty one, if there is any."""
    usable = [
        attempt
        for attempt in attempts
        if _is_free(attempt)
        and (not attempt.steps or (attempt.checkpoints and _has_detail(spec, attempt)))
    ]
    return max(usable, key=_progress, default=None)


def to_start(attempts: Sequence[Attempt]) -> Attempt | None:
    """Return an empty attempt, if there is one."""
    return next((each for each in attempts if _is_free(each) and not each.steps), None)


def can_append(attempt: Attempt) -> bool:
    """Return whether an attempt can go on after its last step."""
    return _first_step(attempt) == attempt.steps


def detail_for(spec: RunSpec, attempts: Sequence[Attempt]) -> str:
    """Return the detail of a new attempt. A run that is repeated for more detail loses none."""
    earlier = attempts[0]
    if not earlier.steps or _has_detail(spec, earlier):
        return spec.detail
    kept = OwnEntries.of(spec.model).kept
    both = kept(spec.detail) | kept(earlier.detail)
    return min((d for d in DETAILS if both <= kept(d)), key=lambda d: len(kept(d)))


def _is_free(attempt: Attempt) -> bool:
    return attempt.busy_with is None and attempt.state != State.QUARANTINED


def _first_step(attempt: Attempt) -> int:
    return attempt.checkpoints[0][0] if attempt.checkpoints else 0


def _progress(attempt: Attempt) -> tuple[bool, int, bool]:
    """An experiment stays with what it has begun, since it may have refused a later checkpoint."""
    has_begun = attempt.linked_state is not None and attempt.state == State.RUNNING
    return has_begun, _first_step(attempt), can_append(attempt)


def _has_detail(spec: RunSpec, attempt: Attempt) -> bool:
    if spec.detail == attempt.detail:
        return True
    wanted = OwnEntries.of(spec.model).kept(spec.detail)
    return wanted <= kept_kinds(spec.model, spec.run_key, attempt.detail)

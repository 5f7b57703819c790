"""Check a saved warm-up: repeat a run from it, and compare with the same run from step 0.

A checkpoint is a copy of live objects, and no list of what such a copy can lose is complete. So the
result is checked. The *witness* is a run of the experiment that has been simulated from step 0 without
an interruption, so that its stored result involves no copy. `check_warm_up` sends it to a worker twice:

1. It starts from the saved warm-up, exactly as a follower does. All its steps, results and tables must
   equal the stored ones.
2. It starts from there again, without its intervention. If that changes nothing, the policy has no
   effect, and the first comparison says little about policies that do have one.

For example, a model keeps a baseline that the copy has tied to the live prices. A cap of 2,000 changes no
price, so its run agrees, and step 2 says that this proves nothing. A cap of 1,000 lowers the baseline too,
and step 1 finds the difference.

Nothing of these two runs is stored or delivered. They take only the steps after the warm-up.
`followers.py` chooses the witness, and acts on the verdict.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from quorumlab.sim_core.errors import Interrupted, WorkerDied
from quorumlab.sim_core.model_interface.capabilities import Branching
from quorumlab.sim_core.model_interface.warm_ups import CHANGE_STEP, INTERVENTION, WRITTEN_AGAIN
from quorumlab.sim_core.runs.batch import RunError
from quorumlab.sim_core.runs.same_run import Difference, Part, RunContent, compare_contents
from quorumlab.sim_core.runs.series import decode_values
from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.sim_core.runs.watch import Heartbeat
from quorumlab.sim_core.text.doubts import Doubt, from_stored
from quorumlab.tasks.execution.batch_context import BatchContext
from quorumlab.tasks.execution.find_warm_ups import WarmUps
from quorumlab.tasks.execution.warm_up_verdict import DIFFERS, UNCHECKED, Finding, Verdict

LOG = logging.getLogger("quorumlab.runs")
NOTE_SECONDS = 5.0
"""A check that takes longer is announced, because no progress shows meanwhile."""
CHECKING = "checking the saved warm-up: one run is repeated from it, before other runs start there"


@dataclass(frozen=True)
class _Repeat:
    """A run that has been repeated from a checkpoint."""

    content: RunContent
    """Its series begin at that checkpoint."""
    has_started_over: bool
    warnings: list[Any]


class _RepeatFailed(Exception):
    """The model has failed."""


class _RepeatOverdue(Exception):
    """The model has exceeded its time. That may be due to the machine, so it shows no difference."""


def check_warm_up(witness: RunSpec, warm_ups: WarmUps, context: BatchContext) -> Verdict:
    """Repeat a witness from its saved warm-up, and return what that shows.

    Raises:
        Interrupted: The experiment was stopped.
    """
    spec = replace(witness, is_checked=False, is_repeat=True, profile="off")
    found = [warm_ups.branch_for(spec, may_be_its_own=each) for each in (False, True)]
    if not any(found):
        return Verdict(Finding.NO_WARM_UP)
    # Of two equally long warm-ups, this is that of another run, as a follower would get it.
    branch = max(filter(None, found), key=lambda each: each.steps.next_step)
    LOG.info("checks the warm-up with run %s", spec.run_key[:12])
    try:
        return _judged(spec.resolved(), branch.checkpoint, context)
    except (WorkerDied, _RepeatOverdue) as error:
        return _refusal(Finding.UNUSABLE, UNCHECKED, str(error))
    except _RepeatFailed as error:
        return _refusal(Finding.DIFFERS, DIFFERS, f"failed ({error})")


def _judged(spec: RunSpec, checkpoint: bytes, context: BatchContext) -> Verdict:
    session = context.session
    (row,) = session.ledger.runs_of(session.name, keys=[spec.run_key])
    repeat = _repeated(spec, checkpoint, context)
    known = row.details.get("warnings", ())
    new_warnings = [each for each in repeat.warnings if each not in known]
    about_files = [each for each in new_warnings if _code_of(each) == WRITTEN_AGAIN]
    for warning in about_files:
        session.warn(str(from_stored(warning)))
    if repeat.has_started_over:  # the model has said why
        reasons = tuple(each for each in new_warnings if each not in about_files)
        if reasons:
            return Verdict(Finding.UNUSABLE, reasons)
        return _refusal(Finding.UNUSABLE, UNCHECKED, "a run could not start from it")
    stored = RunContent.of_result(row.summary or {}, row.details, {})
    stored = replace(stored, head=row.ledger_head)
    # The head covers the series.
    differences = compare_contents(stored, replace(repeat.content, series={})).differences
    if differences:
        return _refusal(Finding.DIFFERS, DIFFERS, _in_words(differences[0]))
    has_effect = _has_effect(spec, checkpoint, repeat.content, context)
    return Verdict(Finding.CONFIRMED if has_effect else Finding.NO_EFFECT)


def _has_effect(spec: RunSpec, checkpoint: bytes, run: RunContent, context: BatchContext) -> bool:
    """Return whether a run gives something else without its intervention."""
    branching = Branching.of(spec.model)
    step = branching.change_step(spec.config)
    if step is None or step >= spec.steps:
        return False
    without = replace(spec, config=branching.settings_before_change(spec.config))
    try:
        control = _repeated(without, checkpoint, context).content
    except _RepeatFailed:  # with its intervention, the run does not fail
        return True
    # A model may report the attribute that was set. That is no effect of setting it.
    given = list(_values_in(getattr(spec.config, INTERVENTION)))
    echoes = {name for name, value in run.results.items() if value in given}
    differences = compare_contents(replace(control, head=None), run).differences
    return any(each.name not in echoes for each in differences)


def _values_in(section: Mapping[str, Any]) -> list[Any]:
    """Return the values that an intervention sets, also those below dotted names."""
    values = []
    for name, value in section.items():
        if isinstance(value, Mapping):
            values += _values_in(value)
        elif name != CHANGE_STEP:
            values.append(value)
    return values


def _repeated(spec: RunSpec, checkpoint: bytes, context: BatchContext) -> _Repeat:
    """Execute a run from a checkpoint. As for any run, a worker that dies is replaced."""
    for _ in range(context.session.config.limits.attempts - 1):
        try:
            return _executed(spec, checkpoint, context)
        except WorkerDied as error:
            LOG.warning("%s; the check of the warm-up begins again", error)
    return _executed(spec, checkpoint, context)


def _executed(spec: RunSpec, checkpoint: bytes, context: BatchContext) -> _Repeat:
    series = defaultdict[str, Any](lambda: np.full(spec.steps, np.nan))
    has_started_over = False
    with closing(context.executor.follow([(spec, checkpoint)])) as items:  # type: ignore[type-var]
        last = None
        for item in items:
            if context.stopping.is_set():
                raise Interrupted("the experiment was stopped")
            if isinstance(item, RunError):
                raise _RepeatFailed(item.message.partition("\n")[0])
            if isinstance(item, Heartbeat):
                _hear(item, context)
            elif isinstance(item, Segment):
                has_started_over |= item.first_step == 0
                for name, text in item.series.items():
                    values = decode_values(text)
                    series[name][item.first_step : item.first_step + len(values)] = values
                last = item
    if last is None or not last.is_last:
        raise Interrupted("the experiment was stopped")
    content = RunContent.of_result(last.metrics, last.details, {})
    content = replace(content, series=dict(series), head=last.head.hex())
    return _Repeat(content, has_started_over, list(last.details.get("warnings", ())))


def _hear(heartbeat: Heartbeat, context: BatchContext) -> None:
    if heartbeat.is_overdue and not context.executor.dies_with_driver:
        raise _RepeatOverdue("a run exceeded its time limit")  # closing the items kills the worker
    if heartbeat.seconds >= NOTE_SECONDS and not context.has_announced_check:
        context.has_announced_check = True
        context.session.note(CHECKING)


def _code_of(warning: Mapping[str, Any] | str) -> str | None:
    return warning.get("code") if isinstance(warning, Mapping) else None


def _refusal(finding: Finding, warning: Doubt, reason: str) -> Verdict:
    return Verdict(finding, (replace(warning, subjects=(reason,)).to_json(),))


def _in_words(difference: Difference) -> str:
    """Return a difference as the end of "a run that started from it ...".

    >>> _in_words(Difference(Part.RESULT, "relief", 1319.04, 0.0))
    'ended with relief = 0, where it has 1319.04 from step 0'
    """
    if difference.part is Part.RESULT:
        values = (difference.old, difference.new)
        old, new = (f"{each:.6g}" if isinstance(each, float) else each for each in values)
        if old == new:
            old, new = map(str, values)
        return f"ended with {difference.name} = {new}, where it has {old} from step 0"
    if difference.part is Part.TABLE:
        return f"had another table {difference.name} than from step 0"
    return "took other steps than from step 0"

"""Take samples of several subjects in turns, so that a busy machine slows them all alike."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from quorumlab.sim_core.user_models.measuring.subject import Subject
from quorumlab.sim_core.user_models.speed.timings import Turns

Show = Callable[[str], object]
"""Tells the user what is being done."""


def take_turns(
    subjects: Sequence[Subject],
    is_enough: Callable[[Turns], bool],
    show: Show,
    turns: Turns | None = None,
) -> Turns:
    """Give each subject the same seeds. Every other turn goes backwards, so that none is always first.

    Pass `turns` to keep the samples that were taken before an error.

    Raises:
        RunFailed: a run has failed.
    """
    turns = turns or Turns(len(subjects))
    while not (turns.n and is_enough(turns)):
        number = turns.n
        with_second = turns.wants_second
        order = list(zip(subjects, turns.samples, strict=True))
        for subject, samples in reversed(order) if number % 2 else order:
            show(f"sample {number + 1} of {subject.name} {subject.version_name}".rstrip())
            samples.append(subject.sample(number, with_second=with_second))
    return turns

"""Collect the notes that a model provides for a dry run."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress

from quorumlab.flows.speed.estimates.trial import TriedRun
from quorumlab.sim_core.model_interface.capabilities import Rehearsing
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.model_interface.registry import load_model
from quorumlab.sim_core.schema import ModelSettings

MAX_RUN_SECONDS = 2.0
"""A run that takes longer than this gets no rehearsal, because a rehearsal may simulate the whole
run again."""
MAX_SECONDS = 30.0
"""A rehearsal is abandoned after this time. With another seed, a run may take much longer."""


class _TimeIsOver(Exception):
    """Raised if the model takes too long to check a point (see `notes_on`)."""


def notes_on(trial: TriedRun, settings: ModelSettings) -> list[Note]:
    """Return the model's notes on a point.

    If the point's runs are short enough, the result includes the notes from a *rehearsal*, in which
    the model may check the point by simulating it again.

    Raises:
        QuorumlabError: a run fails.
    """
    model = load_model(settings.model)
    return [*_rehearsal_notes(Rehearsing.of(model), trial, settings), *model.notes_on(settings)]


def _rehearsal_notes(model: Rehearsing, trial: TriedRun, settings: ModelSettings) -> Sequence[Note]:
    seconds = trial.seconds
    if model.rehearses_every_step:
        settings = trial.spec.config
        seconds = seconds * trial.share
    deadline = time.monotonic() + MAX_SECONDS

    def check_time(_: int) -> None:
        if time.monotonic() > deadline:
            raise _TimeIsOver

    if not trial.segments:
        return model.notes_without_rehearsal(settings, None, {})
    if seconds < MAX_RUN_SECONDS:
        with suppress(_TimeIsOver):
            return model.rehearsal_notes(settings, trial.spec.seed, check_time)
    last = trial.segments[-1]
    return model.notes_without_rehearsal(settings, last.metrics, last.details)

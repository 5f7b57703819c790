"""What a model says about itself in a dry run."""

from __future__ import annotations

import time
from contextlib import suppress

from quorumlab.flows.estimates.trial import Trial
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.models.external.rehearsal import Note, notes_without_rehearsal
from quorumlab.sim_core.models.external.settings import ExternalSettings
from quorumlab.sim_core.simulation import ModelSettings

MAX_RUN_SECONDS = 2.0
"""Longer runs are not rehearsed, since a rehearsal may repeat them."""
MAX_SECONDS = 30.0
"""A rehearsal is given up after this time. With another seed, a run may take much longer."""


class _TimeIsOver(Exception):
    """Ends a rehearsal."""


def notes_on(trial: Trial, settings: ModelSettings) -> list[Note]:
    """Return the notes of a point's rehearsal, or as many as there are without one.

    Raises:
        QuorumlabError: a run fails.
    """
    model, seconds = load_model(settings.model), trial.seconds
    if isinstance(settings, ExternalSettings):  # its rehearsal takes every step
        settings, seconds = trial.spec.config, seconds * trial.share
    deadline = time.monotonic() + MAX_SECONDS

    def check_time(_: int) -> None:
        if time.monotonic() > deadline:
            raise _TimeIsOver

    if trial.segments and seconds < MAX_RUN_SECONDS:
        with suppress(_TimeIsOver):
            return list(model.rehearse(settings, trial.spec.seed, check_time).notes)
    if isinstance(settings, ExternalSettings):
        return notes_without_rehearsal(settings, trial.segments[-1] if trial.segments else None)
    return list(model.describe(settings))

"""Which runs of a user's model have a warm-up in common, and what one takes over from another."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from quorumlab.sim_core.model_interface.capabilities import Branching
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_interface.simulation import Arrays
from quorumlab.sim_core.model_interface.warm_ups import StoredWarmUps, WarmUp
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.derived import INTERPOLATIONS, is_within
from quorumlab.sim_core.runs.draws import DRAWN, stored_setting
from quorumlab.sim_core.user_models.intervention import SECTION, STEP
from quorumlab.sim_core.user_models.resuming import Saved
from quorumlab.sim_core.user_models.settings import ExternalSettings


class ExternalBranching(Branching, StoredWarmUps):
    """Runs branch off at `intervention.step`."""

    stores_warm_ups = True

    def change_step(self, settings: ExternalSettings) -> int | None:
        """Return `intervention.step`."""
        step = settings.intervention.get(STEP)
        return step if isinstance(step, int) else None

    def settings_before_change(self, settings: ExternalSettings) -> ExternalSettings:
        """Return the settings without the intervention. Runs without checkpoints share nothing."""
        if settings.checkpoints is False:
            return settings
        return settings.model_copy(update={SECTION: {}})

    def warm_up_of(self, identity: Mapping[str, Any]) -> WarmUp:
        """Leave out the intervention, what is drawn for it, and the version of the code."""
        settings = {k: v for k, v in identity.items() if k not in (SECTION, DRAWN, "code")}
        drawn = identity.get(DRAWN) or {}
        if INTERPOLATIONS not in identity:  # or a parameter may follow such a draw
            drawn = {key: value for key, value in drawn.items() if not is_within(key, [SECTION])}
        step = stored_setting(identity, f"{SECTION}.{STEP}")
        end = int(step) if isinstance(step, int | float) else None
        return WarmUp(settings | {DRAWN: drawn}, end, identity.get("code", ""))

    def state_for_branch(
        self, settings: ExternalSettings, state: Arrays, *, is_same_version: bool
    ) -> Arrays | None:
        """Return the state without what belongs to its own run.

        The file of a policy is first read at its step. So a warm-up stays valid when only that file
        changes: its record of what it has used then agrees with the new version too.
        """
        saved = Saved.of(state)
        if settings.checkpoints is False or not saved.may_branch:
            return None
        if not is_same_version and not saved.used:
            return None
        provenance = Provenance.of(load_model(settings.model))
        if not provenance.can_reuse(vars(settings), {"used": saved.used}):
            return None
        return replace(
            saved,
            appended={},  # the other run has delivered these rows, and this one has not
            first_responses=[],
            verdict={},
            why_started_over="",
            is_borrowed=True,
        ).arrays()

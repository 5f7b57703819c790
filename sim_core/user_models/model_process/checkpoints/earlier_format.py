"""Refuse those checkpoints of 0.6.0 and earlier from which a run may go on wrongly.

These releases lost two kinds of state, and the three steps that check a checkpoint seldom notice either:
pandas' record of shared memory (`data_frames`), and the defaults of generated constructors
(`class_fields`). They also did not check shared warm-ups, so a checkpoint from after an intervention may
come from a run that was wrong already. Such a run starts over. All their other checkpoints are used.

A checkpoint of today has `FORMAT` in its header. `user_models/restored.py` judges stored results.
"""

from __future__ import annotations

from collections.abc import Collection

from ..protocol import Unusable, Values
from . import data_frames, global_state
from .obstacles import Obstacle

FORMAT = 2
EARLIER = "an earlier release has saved it"


def expect_complete(
    state: Values, modules: Collection[str], own: Collection[str], *, is_after_change: bool
) -> None:
    """Check a state without a format, before it is restored.

    Args:
        state: The loaded snapshot.
        modules: The modules that its pickle names.
        own: The model's own modules.
        is_after_change: Whether the snapshot was taken after the run's intervention.

    Raises:
        Unusable: The run must start over.
    """
    if is_after_change:
        raise Unusable(f"{EARLIER} after a warm-up that was not checked")
    if "saved" in state:  # the model has saved itself
        return
    has_frames = any(name.startswith(data_frames.INTERNALS) for name in modules)
    if has_frames and data_frames.copies_on_write():
        raise Unusable(f"{EARLIER} without the record of which data frames share memory")
    try:
        lost = global_state.class_defaults(own).keys() - state.get("variables", {}).keys()
    except Obstacle as obstacle:
        raise Unusable(f"{EARLIER} without the state of {obstacle.path}") from obstacle
    if lost:
        name = global_state.path_of(min(lost, key=str)).partition(".__")[0]
        raise Unusable(f"{EARLIER} without the defaults of {name}")

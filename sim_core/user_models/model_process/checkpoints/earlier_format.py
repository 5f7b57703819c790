"""Refuse those checkpoints of earlier releases from which a run may go on wrongly.

Up to 0.6.0, releases lost two kinds of state, and the three steps that check a checkpoint seldom notice either:
pandas' record of shared memory (`data_frames`), and the defaults of generated constructors
(`class_fields`). They also did not check shared warm-ups, so a checkpoint from after an intervention may
come from a run that was wrong already. Such a run starts over.

Up to 0.7.0, some views of arrays became copies (`shared_memory`), and a run did not note its counters
(`reading/counters.py`). The snapshot no longer shows either, so the run starts over if the model's code has
a word that is needed to make such a view or a counter. All other checkpoints are used.

A checkpoint of today has `FORMAT` in its header. `user_models/restored.py` judges stored results.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from pathlib import Path

from ..protocol import Unusable, Values
from . import data_frames, global_state
from .obstacles import Obstacle

FORMAT = 3
EARLIER = "an earlier release has saved it"
COUNTERS = re.compile(rb"\bCounter\b|\bdefaultdict\(\s*(int|float|lambda)\b")
VIEWS = re.compile(
    rb"recarray|\brec\b|to_records|recfunctions|genfromtxt|\bma\b|[Mm]asked(_|Array)|stride_tricks"
    rb"|frombuffer|buffer\s*=|as_array|memmap|mmap_mode|(\.|as)matrix\(|ndarray\s*\)\s*:|\.view\("
    rb"|\.numpy\(|\bdtype\s*(\(|=\s*([\[{(A-Z]|list\(|[\"'][^\"']*,))"
    # The field of a structured array, as in ("cash", "f8") or ("cash", float)
    rb"|\(\s*[\"']\w+[\"']\s*,\s*([\"'][<>=]?([a-zA-Z]\d+|\?|(float|u?int|bool)\d*)[\"']"
    rb"|(float|int|bool|object|(np|numpy)\.(float|u?int|bool)\w*)\s*[,)])"
)


def may_have_views(sources: Collection[bytes]) -> bool:
    """Return whether source files may make views of arrays that 0.7.0 has saved as copies."""
    return any(b"numpy" in each for each in sources) and any(map(VIEWS.search, sources))


def expect_nothing_at_risk(state: Values, files: Iterable[str]) -> None:
    """Check a state of 0.7.0 or earlier, given the files of the model's own modules.

    Raises:
        Unusable: The run must start over.
    """
    sources = [Path(file).read_bytes() for file in files]
    if any(map(COUNTERS.search, sources)):
        raise Unusable(f"{EARLIER} without noting which metrics come from a Counter")
    if "saved" not in state and may_have_views(sources):
        raise Unusable(f"{EARLIER}, and may have turned views of arrays into copies")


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

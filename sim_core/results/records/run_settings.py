"""Look up the setting that a name in a formula stands for, such as `parameters.size` for `size`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np

from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.results.record import PointFacts
from quorumlab.sim_core.results.records.interventions import settings_with_draw
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.runs.points.derived import ABSENT
from quorumlab.sim_core.runs.points.draws import stored_setting

STEPS = "simulation.steps"


def plain_settings(runs: Runs, name: str) -> list[object]:
    """Return each run's setting for a name, before any intervention, or `ABSENT`."""
    if name == STEPS:  # no run key covers it
        return list(np.where(runs.horizon == OPEN, runs.steps, runs.horizon).tolist())
    of_points = {point: setting_of(point, None, name) for point in set(runs.point)}
    return [
        setting_of(point, drawn, name) if drawn else of_points[point]
        for point, drawn in zip(runs.point, runs.drawn, strict=True)
    ]


def setting_of(point: PointFacts, drawn: Mapping[str, Any] | None, name: str) -> object:
    """Return the setting that a name stands for at a point and a draw, or `ABSENT`."""
    settings = settings_with_draw(point, drawn)
    values = (stored_setting(settings, key) for key in (f"parameters.{name}", name))
    return next(
        (value for value in values if value is not ABSENT), point.variables.get(name, ABSENT)
    )

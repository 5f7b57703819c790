"""Signs in a finished fit that its data are not what they were taken for."""

from __future__ import annotations

import re
from collections.abc import Iterator

import numpy as np

from quorumlab.sim_core.analysis.comparison.formatting import plain
from quorumlab.sim_core.methods.calibration.fit import Fit
from quorumlab.sim_core.methods.calibration.noise import NoiseModel
from quorumlab.sim_core.methods.calibration.weights import Array, have_values
from quorumlab.sim_core.text.doubts import Doubt

FEWEST_VALUES = 5
N_DRAWS = 1_000
# How seldom independent noise may be as smooth as the residuals. The second is for a name with
# `total`.
RARE = 0.01
RARE_FOR_A_TOTAL = 0.25


def other_scale(fit: Fit) -> Iterator[Doubt]:
    """Yield where cells had a percent sign, but the model's values are like the numbers before it."""
    first = fit.simulated[0][have_values(fit.simulated[0])]
    for metric in fit.data.in_percent:
        own = [each.metric == metric for each in fit.data.observations]
        seen = float(np.mean(np.abs(fit.observed[own])))
        usual = float(np.median(np.abs(first[:, own])))
        if usual > max(1, 10 * seen):
            yield Doubt(
                "percent",
                f"{plain(100 * seen)} % of {{subjects}} was read as {plain(seen)}, but under the priors "
                f"the model reports about {plain(usual)}",
                (metric,),
                "If it counts in percent, remove the percent signs from the data",
            )


def running_totals(fit: Fit, noise: NoiseModel, rng: np.random.Generator) -> Iterator[Doubt]:
    """Yield the series that never fall, and whose errors carry over from each value to the next."""
    posterior = fit.posterior
    for part in noise.parts:
        steps = [fit.data.observations[place].step for place in part.columns.tolist()]
        rises = np.diff(part.observed)
        is_series = None not in steps and len(set(steps)) == len(steps) >= FEWEST_VALUES
        if fit.settings.kind_of(part.metric) or not is_series or rises.min() < 0 or not rises.any():
            continue
        values = np.concatenate(fit.simulated)[posterior.runs[:N_DRAWS]][:, part.columns]
        spread = noise.spread(part, posterior.draws[:N_DRAWS])
        real, imagined = (
            _roughness(part.residuals(observed, values, spread))
            for observed in (part.observed, part.draw(values, spread, rng))
        )
        name = part.metric.lower()
        rare = RARE_FOR_A_TOTAL if "total" in name else RARE
        if re.search(r"(?<![a-z])(ac)?[ck]um", name) or np.mean(imagined <= real) < rare:
            yield Doubt(
                "running-total",
                "{subjects} looks like a running total. Its values are then not independent, and the "
                "intervals are too narrow",
                (part.metric,),
                "Set calibrate.series=running_total, or level if each value is a separate "
                "measurement",
            )


def _roughness(residuals: Array) -> Array:
    """Return how much each row changes from one value to the next (von Neumann 1941)."""
    return np.asarray((np.diff(np.clip(residuals, -1e9, 1e9)) ** 2).mean(axis=1))

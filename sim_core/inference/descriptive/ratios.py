"""The ratio of a point's mean to its control's mean, with Fieller's interval.

The ratio is computed from the two means, and never run by run. A mean of ratios is dominated by the
few seeds in which the control happens to be small: a vaccine that multiplies the cases by 0.64 can
then appear to multiply them by 16.

Runs with the same seed are correlated. The correlation does not change the ratio, and usually
narrows its interval. If the control's own interval includes 0, the ratio is unbounded, and has no
interval.

Source: Fieller (1954), Some problems in interval estimation, JRSS B 16(2).
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import Samples, t_quantile
from quorumlab.sim_core.results.series.running_sums import Flags


class Pairs(NamedTuple):
    """Statistics of the seeds for which both a point and its control have a value."""

    n: Values
    sd: Values
    sd_of_control: Values
    sd_of_difference: Values

    @property
    def correlation(self) -> Values:
        """The correlation within the pairs, or 0 where it is undefined."""
        with np.errstate(all="ignore"):
            twice_covariance = self.sd**2 + self.sd_of_control**2 - self.sd_of_difference**2
            correlation = twice_covariance / (2 * self.sd * self.sd_of_control)
        return np.where(np.isfinite(correlation), correlation.clip(-1, 1), 0.0)


class Ratios(NamedTuple):
    """Ratios of means with their 95 % intervals. Undefined numbers are NaN."""

    value: Values
    low: Values
    high: Values
    is_unbounded: Flags
    """Whether the control's mean cannot be distinguished from 0."""


def divided(values: Values, means_of_controls: Values) -> Values:
    """Return values divided by their controls' means, and NaN where such a mean is 0 or infinite."""
    is_unit = np.isfinite(means_of_controls) & (means_of_controls != 0)
    with np.errstate(over="ignore"):
        return np.asarray(values / np.where(is_unit, means_of_controls, np.nan))


def ratios_of(point: Samples, control: Samples, pairs: Pairs) -> Ratios:
    """Return the ratio of each mean to its control's mean.

    >>> point, control = (Samples(*np.array([[10.0], [mean], [1.0]])) for mean in (4, 8))
    >>> found = ratios_of(point, control, Pairs(*np.zeros((4, 1))))
    >>> np.concatenate(found[:3]).round(2).tolist()
    [0.5, 0.4, 0.6]
    """
    ratio = divided(point.mean, control.mean)
    sizes, places = np.unique(np.minimum(point.n, control.n).clip(min=2), return_inverse=True)
    t = t_quantile(sizes - 1)[places]
    with np.errstate(all="ignore"):  # fewer than two runs give NaN
        # The half widths of the two intervals, in units of the control's mean.
        point_half = t * point.sd / np.sqrt(point.n) / control.mean
        control_half = t * control.sd / np.sqrt(control.n) / control.mean
        joint = (
            point_half * control_half * pairs.correlation * pairs.n / np.sqrt(point.n * control.n)
        )
        is_unbounded = (control_half**2 >= 1) | (control.mean == 0)
        square = (
            point_half**2
            - 2 * ratio * joint
            + (ratio * control_half) ** 2
            - (point_half * control_half) ** 2
            + joint**2
        )
        divisor = np.where(is_unbounded, np.nan, 1 - control_half**2)
        centre = (ratio - joint) / divisor
        half_width = np.sqrt(square.clip(min=0)) / divisor
    half_width = np.where(half_width > 0, half_width, np.nan)  # the runs may agree by chance
    return Ratios(ratio, centre - half_width, centre + half_width, is_unbounded)

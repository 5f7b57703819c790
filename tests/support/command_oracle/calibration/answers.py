"""The posterior that a calibration must have, and what its scenarios must take from it."""

from dataclasses import replace
from functools import cache
from statistics import fmean, stdev

import pytest
from scipy.stats import truncnorm

from tests.support.command_oracle.answers import read_alone
from tests.support.command_oracle.calibration.studies import DRAWS, HIGH, LOW, SD, TARGETS
from tests.support.command_oracle.readings import differences

TOLERANCE = 0.3
"""About two standard errors of the mean. The prior is more than 1 away in both mean and spread."""


def wrong_posterior(fit, reading):
    """Yield how a calibration departs from theory. If no size can give the data, it must warn, and have no posterior."""
    yield from differences("finished", reading.state, "state")
    yield from differences(fit.runs, len(reading.results), "the number of runs")
    is_misfit = fit.observed > HIGH
    warns = any("misses the data" in warning for warning in reading.warnings)
    yield from differences(is_misfit, warns, "whether it warns of a misfit")
    yield from differences(is_misfit, not reading.posterior, "whether posterior.csv is missing")
    if reading.posterior:
        right = truncnorm((LOW - fit.observed) / SD, (HIGH - fit.observed) / SD, fit.observed, SD)
        for value, of in ((right.mean(), fmean), (right.std(), stdev)):
            yield from differences(
                pytest.approx(value, abs=TOLERANCE), of(reading.posterior), of.__name__
            )


def other_posterior(fit, reading):
    """Yield how a calibration differs from one without checks in an empty workspace."""
    right = _alone(replace(fit, name="alone", max_load=None))
    yield from differences(right.warnings, reading.warnings, "warning")
    yield from differences(right.posterior, reading.posterior, "draw")


def wrong_draws(of_fit, reading):
    """Yield the runs of scenarios whose size is not in the posterior."""
    yield from differences(DRAWS * len(TARGETS), len(reading.results), "the number of runs")
    for key, run in reading.runs.items():
        if pytest.approx(run["load"]) not in of_fit.posterior:
            yield f"runs {key} has the size {run['load']}"


def lost_warnings(of_fit, reading):
    """Return the warnings of a calibration that its scenarios do not repeat."""
    return [each for each in of_fit.warnings if not any(each in own for own in reading.warnings)]


_alone = cache(read_alone)

"""Sensitivity indices: those of SALib without noise, and the known ones of Ishigami under noise."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray
from SALib.analyze import morris as salib_morris
from SALib.analyze import sobol as salib_sobol

from quorumlab.sim_core.methods.sensitivity.indices import (
    elementary_effects,
    sobol_indices,
    split_variance,
)
from quorumlab.sim_core.runs.points.designs import draw_unit_cube, salib_problem
from quorumlab.sim_core.settings.design import SampledDesign

Floats = NDArray[np.float64]
FACTORS = ("x1", "x2", "x3")
FIRST = (0.3139, 0.4424, 0.0)
TOTAL = (0.5576, 0.4424, 0.2437)
"""Ishigami & Homma, 1990, with a = 7 and b = 0.1; the variance is 13.84."""
VARIANCE = 13.8446


def ishigami(unit: Floats) -> Floats:
    x = np.pi * (2 * unit - 1)
    return np.asarray(
        np.sin(x[:, 0]) + 7 * np.sin(x[:, 1]) ** 2 + 0.1 * x[:, 2] ** 4 * np.sin(x[:, 0])
    )


def design(kind: str, samples: int) -> Any:
    factors = {name: {"low": 0, "high": 1} for name in FACTORS}
    values = {"kind": kind, "factors": factors, "samples": samples}
    return SampledDesign.model_validate(values)


def noisy(
    values: Floats, replicates: int, *, own: float, shared: float = 0.0, seed: int = 7
) -> Floats:
    """Return replicates `[n_draws, n_replicates]`, with noise per value and per replicate."""
    rng = np.random.default_rng(seed)
    alone = rng.normal(0, own, size=(len(values), replicates))
    return np.asarray(values[:, None] + alone + rng.normal(0, shared, size=replicates))


def saltelli(samples: int, replicates: int, seed: int = 1, **noise: float) -> Floats:
    unit = draw_unit_cube(design("saltelli", samples), seed)
    return noisy(ishigami(unit), replicates, **noise).reshape(samples, 5, replicates)


def test_without_noise_the_indices_are_those_of_salib():
    unit = draw_unit_cube(design("saltelli", 64), 1)
    values = ishigami(unit)
    theirs = salib_sobol.analyze(
        salib_problem(list(FACTORS)), values, calc_second_order=False, seed=1
    )
    mine = sobol_indices(FACTORS, values.reshape(64, 5, 1))
    assert [f.first.value for f in mine] == pytest.approx(theirs["S1"], abs=1e-9)
    assert [f.total.value for f in mine] == pytest.approx(theirs["ST"], abs=1e-9)


def test_without_noise_the_effects_are_those_of_salib():
    drawn = design("morris", 30)
    unit = draw_unit_cube(drawn, 1)
    values = ishigami(unit)
    theirs = salib_morris.analyze(salib_problem(list(FACTORS)), unit, values, num_levels=4, seed=1)
    mine = elementary_effects(FACTORS, unit, values.reshape(30, 4, 1))
    for name in ("mu_star", "mu", "sigma"):
        assert [getattr(f, name).value for f in mine] == pytest.approx(list(theirs[name]), abs=1e-9)


@pytest.mark.parametrize("shared", [0.0, 20.0])
def test_ishigami_is_recovered_under_noise_as_large_as_itself(shared: float):
    values = saltelli(2048, 4, own=np.sqrt(VARIANCE), shared=shared)
    found = sobol_indices(FACTORS, values)
    assert [f.first.value for f in found] == pytest.approx(FIRST, abs=0.05)
    assert [f.total.value for f in found] == pytest.approx(TOTAL, abs=0.05)


def test_noise_that_the_points_of_a_sample_share_is_removed():
    """Points of a sample differ in one factor, so that replicates of one number have similar errors."""
    unit = draw_unit_cube(design("saltelli", 2048), 1)
    rng = np.random.default_rng(3)
    alike = np.repeat(rng.normal(0, 3, size=(2048, 1, 4)), 5, axis=1)
    values = ishigami(unit).reshape(2048, 5, 1) + alike + rng.normal(0, 1, size=(2048, 5, 4))
    found = sobol_indices(FACTORS, values)
    assert [f.first.value for f in found] == pytest.approx(FIRST, abs=0.06)
    assert [f.total.value for f in found] == pytest.approx(TOTAL, abs=0.06)


def test_intervals_of_indices_have_their_nominal_coverage():
    """40 designs with six indices each; few samples and percentiles cost some coverage."""
    covered = []
    for seed in range(40):
        values = saltelli(256, 3, seed=seed, own=3.0)
        for found, first, total in zip(sobol_indices(FACTORS, values), FIRST, TOTAL, strict=True):
            for index, truth in ((found.first, first), (found.total, total)):
                covered.append(index.low <= truth <= index.high)
    assert 0.91 <= np.mean(covered) <= 0.995


def test_pure_noise_has_no_indices():
    values = np.random.default_rng(5).normal(size=(64, 5, 3))
    assert all((f.total.low or 0) < 0.3 for f in sobol_indices(FACTORS, values))
    assert split_variance(values).parameters.low == pytest.approx(0, abs=0.02)
    constant = sobol_indices(FACTORS, np.ones((64, 5, 3)))
    assert [f.first.value for f in constant] == [None, None, None]


def test_variance_is_split_into_parameters_and_seeds():
    values = saltelli(1024, 8, own=2.0, shared=3.0)
    parts = split_variance(values)
    observed_shared = np.var(values.mean(axis=(0, 1)), ddof=1)
    total = VARIANCE + 4 + observed_shared
    assert parts.parameters.value == pytest.approx(VARIANCE / total, abs=0.03)
    assert parts.seeds.value == pytest.approx((4 + observed_shared) / total, abs=0.03)
    assert parts.shared == pytest.approx(observed_shared / total, abs=0.03)
    assert parts.sd == pytest.approx(np.sqrt(total), rel=0.03)
    assert split_variance(values[..., :1]).seeds.value is None, "one replicate"


def test_morris_finds_linear_effects_and_removes_noise_from_sigma():
    drawn = design("morris", 400)
    unit = draw_unit_cube(drawn, 1)
    linear = 10 * unit[:, 0] - 3 * unit[:, 1]
    values = noisy(linear, 4, own=1.0, shared=5.0).reshape(400, 4, 4)
    one, two, none = elementary_effects(FACTORS, unit, values)
    assert one.mu_star.value == pytest.approx(10, abs=0.2)
    assert two.mu.value == pytest.approx(-3, abs=0.2)
    for found in (one, two):
        assert found.sigma.value == pytest.approx(0, abs=0.35), "a linear model has none"
    assert none.noise == pytest.approx(np.sqrt(2 / np.pi) * np.sqrt(2) / 2 / (2 / 3), rel=0.1)
    assert none.mu_star.value == pytest.approx(none.noise, rel=0.1)


def test_indices_that_the_luck_of_two_seeds_decides_are_withheld():
    """The first factor sets the chance of an outbreak, and each seed its threshold."""
    unit = draw_unit_cube(design("saltelli", 64), 1)

    def first_factor(n):
        luck = np.random.default_rng(0).random(n)
        values = 700.0 * (luck < unit[:, :1]) + 20 * unit[:, 1:2]
        return sobol_indices(FACTORS, values.reshape(64, 5, n))[0]

    few = first_factor(2)
    assert (few.first.value, few.total.value) == (None, None)
    enough = first_factor(few.replicates_needed).total
    assert enough.low <= 1 <= enough.high + 0.01

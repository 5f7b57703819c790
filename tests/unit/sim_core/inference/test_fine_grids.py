"""A phase diagram gets a short answer in ranges, and precise runs keep their precise answer."""

import math
import re

import numpy as np
import pytest

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.inference.sweeps.estimates import Estimates
from tests.support.statistics import claims
from tests.support.statistics.sweeps import grid, report_with_figure, runs_of

POINTS = grid(heat=range(24), field=range(20))


def answer(truth, noise, replicates=3, *, shares_seeds=True):
    errors = noise * np.random.default_rng(1).normal(size=(replicates, 24, 20))

    def model(k, heat, field):
        return truth(heat, field) + errors[k, heat, field]

    runs = runs_of(model, POINTS, replicates, shares_seeds=shares_seeds)
    return " ".join(answer_of(report_with_figure(runs, {"x": "heat", "color": "field"})).texts)


def boundary(field):
    return 18 - 0.7 * field


@pytest.mark.parametrize(("replicates", "shares_seeds"), [(3, True), (3, False), (1, False)])
def test_phase_diagram_gets_a_direction_and_no_list_of_values(replicates, shares_seeds):
    def order(heat, field):
        return 1 / (1 + math.exp(heat - boundary(field)))

    text = answer(order, 0.04, replicates, shares_seeds=shares_seeds)
    assert text.startswith("y falls")
    assert not re.search(r"\d, \d+,? ", text)


def test_noisy_ridge_gets_the_places_of_its_peak():
    text = answer(lambda heat, field: math.exp(-((heat - boundary(field)) ** 2) / 18), 0.1)
    places = re.findall(r"near heat (\d+) where field is (\d+)", text)
    assert len(places) == 2
    assert all(abs(int(heat) - boundary(int(field))) <= 2 for heat, field in places)


@pytest.mark.parametrize("start", [1, 7, 13])
def test_precise_runs_give_the_exact_start_of_an_effect(start):
    text = answer(lambda heat, field: 50.0 + heat * (field >= start), 0.01, 5)
    assert f"rises with heat where field is {start} to 19" in text


def test_some_noise_does_not_move_the_start_of_an_effect():
    text = answer(lambda heat, field: heat * (field >= 10) / 2.3, 0.3)
    assert "rises with heat where field is 10 to 19" in text


def test_effect_on_both_sides_of_a_flat_band_is_told_whole():
    text = answer(lambda heat, field: 50 + heat * (not 8 <= field <= 11), 0.1)
    assert "where field is 0 to 7 or 12 to 19" in text


def test_no_part_of_a_plateau_is_called_the_strongest():
    text = answer(lambda heat, field: heat * (1 + 2 * (field >= 8)) / 20, 0.5)
    assert not re.search(r"most where field is (8|12) ", text)


def test_generated_fine_grids_rarely_get_a_false_claim():
    counts = claims.rates(4, 500, is_fine=True)
    assert counts["with a claim"] == counts["with an effect"]
    assert counts["false answers"] <= 1


def test_joined_sources_of_noise_give_the_same_tests():
    rng = np.random.default_rng(2)
    noise = np.eye(3)[rng.integers(3, size=40)] * rng.uniform(0.1, 1, size=(40, 1))
    full = Estimates(np.array([1.0, 4.0, 9.0]), noise, rng.integers(1, 5, size=40).astype(float))
    weights = np.array([[1.0, 0.0], [-1.0, 2.0], [0.0, -2.0]])
    compact = full.compact()
    assert compact.noise.shape == (3, 3)
    expected = full.combined(weights)
    assert compact.combined(weights).p_of_each() == pytest.approx(expected.p_of_each())
    assert compact.combined(weights).p_of_all() == pytest.approx(expected.p_of_all())

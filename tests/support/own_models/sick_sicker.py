"""The cohort model of Alarid-Escudero et al. 2023 (Medical Decision Making 43), with its published inputs."""

import math

import numpy as np

YEARS, DISCOUNT = 75, 0.03


def cohort(
    strategy="usual",
    dying=0.002,
    sickening=0.15,
    recovering=0.5,
    worsening=0.105,
    dying_sick=3.0,
    dying_sicker=10.0,
    worsening_with_b=0.6,
    cost_healthy=2000.0,
    cost_sick=4000.0,
    cost_sicker=15000.0,
    cost_a=12000.0,
    cost_b=13000.0,
    life_healthy=1.0,
    life_sick=0.75,
    life_sicker=0.5,
    life_with_a=0.95,
):
    """A improves the life of the sick, and B slows their worsening. The sick and the sicker pay."""
    has_a, has_b = "A" in strategy, "B" in strategy
    rates = sickening, recovering, worsening * (worsening_with_b if has_b else 1)
    ill, well, worse = (1 - math.exp(-rate) for rate in rates)
    survival = np.exp(-dying * np.array([[1], [dying_sick], [dying_sicker]]))
    moves = survival * [[1 - ill, ill, 0], [well, 1 - well - worse, worse], [0, 0, 1]]
    states = [np.array([1.0, 0, 0])]
    for _ in range(YEARS):
        states.append(states[-1] @ moves)
    weights = np.array([1, *[2, 4] * (YEARS // 2), 1]) / 3  # the tutorial's Simpson's rule
    years = weights / (1 + DISCOUNT) ** np.arange(YEARS + 1) @ np.array(states)
    treatment = has_a * cost_a + has_b * cost_b
    return {
        "cost": float(years @ [cost_healthy, cost_sick + treatment, cost_sicker + treatment]),
        "qalys": float(years @ [life_healthy, life_with_a if has_a else life_sick, life_sicker]),
    }


def gamma(shape, scale):
    return {"distribution": "gamma", "shape": shape, "scale": scale}


def lognormal(median, sdlog):
    return {"distribution": "lognormal", "meanlog": math.log(median), "sdlog": sdlog}


def beta(a, b):
    return {"distribution": "beta", "a": a, "b": b}


DISTRIBUTIONS = {
    "dying": gamma(20, 1 / 10000),
    "sickening": gamma(30, 1 / 200),
    "recovering": gamma(60, 1 / 120),
    "worsening": gamma(84, 1 / 800),
    "dying_sick": lognormal(3, 0.01),
    "dying_sicker": lognormal(10, 0.02),
    "worsening_with_b": lognormal(0.6, 0.02),
    "cost_healthy": gamma(100, 20),
    "cost_sick": gamma(177.8, 22.5),
    "cost_sicker": gamma(225, 66.7),
    "cost_a": gamma(73.5, 163.3),
    "cost_b": gamma(86.2, 150.8),
    "life_healthy": beta(200, 3),
    "life_sick": beta(130, 45),
    "life_sicker": beta(230, 230),
    "life_with_a": beta(300, 15),
}

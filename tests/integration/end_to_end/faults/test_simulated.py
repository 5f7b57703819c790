"""Some of the schedules that `make faults` tries by the thousand."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.faults.simulated.schedules import Simulator, simulator

SEEDS = range(1, 61)


@pytest.fixture(scope="module")
def simulated() -> Iterator[Simulator]:
    with simulator() as found:
        yield found


def test_nothing_is_lost_or_doubled_whatever_happens(simulated: Simulator) -> None:
    n_faults = 0
    for seed in SEEDS:
        try:
            simulated.try_schedule(seed)
        except Exception as error:
            error.add_note(f"make faults SCHEDULES=1 SEED={seed}")
            raise
        n_faults += len(simulated.machine.story)
    assert n_faults > len(SEEDS)


@pytest.mark.nightly
def test_a_crash_before_each_effect_loses_nothing(simulated: Simulator) -> None:
    """Kills and power losses take turns. The nightly tests try both before each effect."""
    simulated.try_schedule(None)
    for effect in range(1, simulated.machine.n_effects + 1):
        simulated.try_schedule(None, {effect: ("kill", "power")[effect % 2]})
        assert simulated.machine.story


@pytest.mark.nightly
def test_the_same_seed_gives_the_same_course_of_events(simulated: Simulator) -> None:
    def story(seed: int) -> object:
        simulated.try_schedule(seed)
        return simulated.machine.story, simulated.machine.n_effects

    seeds = SEEDS[:10]
    assert {seed: story(seed) for seed in seeds} == {seed: story(seed) for seed in seeds[::-1]}

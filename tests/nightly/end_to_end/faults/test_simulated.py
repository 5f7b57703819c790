"""Both kinds of crash before every effect of an experiment, on the simulated machine."""

import pytest

from tests.support.faults.simulated.schedules import simulator


@pytest.mark.parametrize("fault", ["kill", "power"])
def test_a_crash_before_each_effect_loses_nothing(fault):
    with simulator() as simulated:
        simulated.try_schedule(None)
        for effect in range(1, simulated.machine.n_effects + 1):
            simulated.try_schedule(None, {effect: fault})
            assert simulated.machine.story

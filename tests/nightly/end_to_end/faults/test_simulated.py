"""Both kinds of crash before every effect of an experiment, and a planted fault, on the simulated machine."""

from unittest.mock import patch

import pytest

from quorumlab.sim_core.errors import OwnershipLost
from quorumlab.sim_core.ledger.stored_runs import claims
from tests.support.faults.simulated.schedules import simulator


@pytest.mark.parametrize("fault", ["kill", "power"])
def test_a_crash_before_each_effect_loses_nothing(fault):
    with simulator() as simulated:
        simulated.try_schedule(None)
        for effect in range(1, simulated.machine.n_effects + 1):
            simulated.try_schedule(None, {effect: fault})
            assert simulated.machine.story


def test_taking_runs_from_a_living_command_is_noticed():
    def try_all():
        for seed in range(121, 2000):
            simulated.try_schedule(seed)

    with (
        simulator() as simulated,
        patch.object(claims, "living_owners", lambda *_: []),
        pytest.raises(OwnershipLost),
    ):
        try_all()

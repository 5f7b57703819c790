"""Some of the schedules that `make faults` tries by the thousand."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

import pytest

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.ledger import store
from tests.support.faults.simulated.schedules import Simulator, simulator

SEEDS = range(1, 121)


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


def test_reconcile_publishes_while_another_command_extends_the_experiment(simulated) -> None:
    assert simulated.try_schedule(7701136) == simulated.expected


def test_nothing_is_published_while_another_command_repeats_a_failed_run(simulated) -> None:
    assert simulated.try_schedule(20263688) == simulated.expected


def test_reconcile_publishes_if_a_command_died_after_its_twin_had_ended(simulated) -> None:
    assert simulated.try_schedule(9006450) == simulated.expected


def test_a_crash_before_each_effect_loses_nothing(simulated: Simulator) -> None:
    """Kills and power losses take turns. The nightly tests try both before each effect."""
    simulated.try_schedule(None)
    for effect in range(1, simulated.machine.n_effects + 1):
        simulated.try_schedule(None, {effect: ("kill", "power")[effect % 2]})
        assert simulated.machine.story


def test_the_same_seed_gives_the_same_course_of_events(simulated: Simulator) -> None:
    def story(seed: int) -> object:
        simulated.try_schedule(seed)
        return simulated.machine.story, simulated.machine.n_effects

    seeds = SEEDS[:10]
    assert {seed: story(seed) for seed in seeds} == {seed: story(seed) for seed in seeds[::-1]}


class Anybody(int):
    """An epoch that is that of any claim."""

    def __ne__(self, _: object) -> bool:
        return False

    __hash__ = int.__hash__


def test_a_ledger_that_anybody_may_write_is_noticed(simulated: Simulator) -> None:
    locked = store._locked

    def of_anybody(connection: Any, keys: Any) -> Any:
        rows = locked(connection, keys)
        return {key: row | {"epoch": Anybody(row["epoch"])} for key, row in rows.items()}

    def try_all() -> None:
        for seed in range(SEEDS.stop, 2000):  # about one schedule in a hundred notices it
            simulated.try_schedule(seed)

    with (
        patch.object(store, "_locked", of_anybody),
        pytest.raises((AssertionError, QuorumlabError)),
    ):
        try_all()

"""Pickles keep what is shared, and default checkpoints keep to their share of the time."""

import weakref

import numpy as np
import pytest

from quorumlab.sim_core.models.external.worker.pickling import dumps, loads
from quorumlab.sim_core.models.external.worker.snapshots import Schedule


class Link:
    def __init__(self, before):
        self.before = before

    def itself(self):
        return self


def copied(value):
    return loads(dumps(value, [__name__]))


def test_closures_views_and_weak_references_stay_connected():
    n, array, link = 0, np.zeros((3, 2)), Link(None)

    def add():
        nonlocal n
        n += 1

    parts = add, lambda: n, array, array[1:, 1], link, weakref.WeakMethod(link.itself)
    add_one, read, whole, view, target, weak = copied(parts)
    add_one()
    view[0] = 7
    assert (read(), n, whole[1, 1], array[1, 1]) == (1, 0, 7, 0)
    assert weak()() is target


def test_chain_longer_than_the_limit_of_recursion():
    link = None
    for _ in range(5_000):
        link = Link(link)
    link = copied(link)
    for _ in range(5_000):
        link = link.before
    assert link is None


@pytest.mark.parametrize(("seconds", "cost"), [(5, 0.1), (60, 0.01), (60, 0.5), (3_600, 20)])
def test_default_checkpoints_are_for_long_runs_and_cheap(seconds, cost):
    schedule, now, due = Schedule(None, 1_000, 0.0), 0.0, 0
    taken = 0
    for step in range(1_000):
        if step >= due and (due := schedule.checkpoint_after(step, now) or 0):
            schedule.taken(now, now := now + cost)
            taken += 1
        now += seconds / 1_000
    assert (taken > 0) == (seconds > 10)
    assert taken * cost < 0.03 * seconds

"""An experiment that is alone joins the Ray of `up` only once it has lasted."""

from types import SimpleNamespace

import pytest

from quorumlab.tasks.executors.executor import Executor
from quorumlab.tasks.executors.late_ray import LateRay


class Named(Executor):
    def __init__(self, name):
        self.name, self.is_closed = name, False

    def _workers(self):
        return self.name

    def execute(self, jobs, placed=None):
        del placed
        for _ in jobs:
            yield self.name, self.is_closed

    def close(self):
        self.is_closed = True


@pytest.fixture
def scene():
    scene = SimpleNamespace(now=0.0, is_alone=True, n_joins=0, ray=Named("Ray"))
    scene.processes = Named("processes")

    def join():
        scene.n_joins += 1
        return scene.ray

    def look(now, n_waiting=1):
        scene.now = now
        scene.late.show_demand(lambda: n_waiting)
        return scene.late.describe()

    scene.late = LateRay(scene.processes, join, lambda: scene.is_alone, lambda: scene.now)
    scene.look = look
    return scene


def test_it_moves_after_half_a_minute_if_batches_wait(scene):
    assert [scene.look(29), scene.look(31, n_waiting=0)] == ["processes"] * 2
    assert [scene.look(33), scene.look(40)] == ["Ray"] * 2
    assert (scene.n_joins, scene.processes.is_closed) == (1, True)


def test_it_makes_way_for_another_experiment_and_finishes_its_batch(scene):
    begun = scene.late.follow(["a", "b"])
    assert next(begun) == ("processes", False)
    scene.is_alone = False
    assert scene.look(2, n_waiting=0) == "Ray"
    assert list(scene.late.follow(["c"])) == [("Ray", False)]
    assert list(begun) == [("processes", False)]
    assert (scene.processes.is_closed, scene.ray.is_closed) == (True, False)


def test_it_stays_if_ray_cannot_be_used(scene):
    scene.ray = None
    assert [scene.look(31), scene.look(62)] == ["processes"] * 2
    assert (scene.n_joins, list(scene.late.follow(["a"]))) == (1, [("processes", False)])

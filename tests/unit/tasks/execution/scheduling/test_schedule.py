"""Batches are sized by measured time, and long runs go first."""

import heapq
from collections import Counter
from dataclasses import replace
from itertools import chain
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.model_interface.needs import Needs, RunKind
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.user_models.settings.external import ExternalSettings
from quorumlab.tasks.execution.scheduling.schedule import Schedule

SETTINGS = ExternalSettings.model_validate({"program": "m.py:f", "simulation": {"steps": 1}})


def runs_of(n_points, n_replicates):
    return [
        [RunSpec(f"{point}-{n}", SETTINGS, 1, n, point=str(point)) for n in range(n_replicates)]
        for point in range(n_points)
    ]


def execute(seconds, n_replicates, n_workers):
    """Play an experiment in which the runs of each point take so long; a checked run twice."""
    waiting = Schedule(runs_of(len(seconds), n_replicates), n_workers, checks_seed=True)
    now, running, batches = 0.0, [], []
    while waiting or running:
        while waiting and len(running) < n_workers:
            batches.append(specs := waiting.take(n_workers).specs)
            length = sum(seconds[int(spec.point)] * (1 + spec.is_checked) for spec in specs)
            heapq.heappush(running, (now + length, len(batches) - 1))
        now, index = heapq.heappop(running)
        for spec in batches[index]:
            waiting.pace.add(spec.point, seconds[int(spec.point)], 1)
    specs = [spec for batch in batches for spec in batch]
    checked = [spec.run_key for spec in specs if spec.is_checked]
    return SimpleNamespace(seconds=now, batches=batches, specs=specs, checked=checked)


@settings(derandomize=True, max_examples=100, database=None, deadline=None)
@given(
    st.lists(st.sampled_from([0.0, 0.001, 0.3, 2.0, 500.0]), min_size=1, max_size=12),
    st.integers(1, 30),
    st.integers(1, 9),
)
def test_every_run_is_handed_out_once_and_one_is_checked(seconds, n_replicates, n_workers):
    done = execute(seconds, n_replicates, n_workers)
    planned = chain(*runs_of(len(seconds), n_replicates))
    assert Counter(spec.run_key for spec in done.specs) == Counter(s.run_key for s in planned)
    assert len(done.checked) == 1


@pytest.mark.parametrize("place", range(8))
def test_few_long_runs_are_shared_by_the_workers_and_not_repeated(place):
    seconds = [0.04] * 7
    seconds.insert(place, 8.0)
    assert execute(seconds, 4, n_workers=2).seconds < 1.05 * 4 * sum(seconds) / 2


def test_runs_go_replicate_by_replicate_and_the_long_ones_first():
    done = execute([1.0, 100.0, 10.0], 3, n_workers=1)
    assert "".join(spec.point for spec in done.specs) == "012" + "120" + "120"


@pytest.mark.parametrize(("seconds", "n_replicates"), [([0.001] * 2, 10_000), ([0.001] * 2_000, 5)])
def test_short_runs_need_few_batches(seconds, n_replicates):
    done = execute(seconds, n_replicates, n_workers=2)
    assert len(done.batches) < 100
    assert done.seconds < 1.05 * n_replicates * sum(seconds) / 2
    assert done.checked == [f"{len(seconds) - 1}-{n_replicates - 1}"]


def test_many_workers_get_batches_of_several_runs_and_end_together():
    done = execute([1.0] * 10, 2_000, n_workers=100)
    assert len(done.batches) < len(done.specs) / 10
    assert done.seconds < 1.05 * len(done.specs) / 100


def test_runs_that_were_held_back_return():
    waiting = Schedule(runs_of(2, 5), n_workers=1)
    first = waiting.take(1).specs
    held = waiting.remove(lambda spec: spec.replicate > 1)
    assert (len(first), len(held), len(waiting)) == (1, 6, 3)
    waiting.add(held)
    rest = [waiting.take(1, max_runs=1).specs[0].run_key for _ in range(9)]
    assert sorted([first[0].run_key, *rest]) == [spec.run_key for spec in chain(*runs_of(2, 5))]


def test_demand_is_a_worker_for_each_long_run_and_each_minute_of_short_ones():
    waiting = Schedule(runs_of(2, 600), 1)
    assert waiting.demand() == 1_200
    waiting.pace.add("0", 3_600, 1)
    waiting.pace.add("1", 0.5, 1)
    assert waiting.demand() == 600 + 5


def test_executor_can_ask_for_shorter_batches():
    waiting = Schedule(runs_of(1, 600), 1)
    waiting.pace.add("0", 0.5, 1)
    assert len(waiting.take(1, max_seconds=5).specs) == 10


def test_batches_of_quick_runs_are_large_and_of_equal_resources():
    large = ExternalSettings.model_validate(SETTINGS.model_dump() | {"resources": {"cpus": 2}})
    points = runs_of(4, 10)
    points[1::2] = [[replace(spec, config=large) for spec in runs] for runs in points[1::2]]
    needs = Needs(by_point=lambda point: RunKind(point.resources.cpus))
    waiting = Schedule(points, 2, checks_seed=True, needs=needs)
    for point in "0123":
        waiting.pace.add(point, 0.001, 1)
    batches = [[spec.config.resources.cpus for spec in waiting.take(2).specs] for _ in range(2)]
    assert batches == [[1] * 20, [2] * 20]


def test_first_replicates_that_a_slow_worker_returns_still_come_before_second_ones():
    waiting = Schedule(runs_of(16, 3), 1, checks_seed=True)
    first, *returned = waiting.take(1).specs
    assert returned
    waiting.pace.add(first.point, 0.001, 1)
    waiting.take_back(returned)
    order = [first]
    while waiting:
        for spec in waiting.take(1).specs:
            order.append(spec)
            waiting.pace.add(spec.point, 0.001, 1)
    assert [spec.replicate for spec in order[:16]] == [0] * 16
    assert len({spec.run_key for spec in order}) == len(order) == 48

"""Pickles keep what is shared, and default checkpoints keep to their share of the time."""

import bz2
import csv
import gzip
import io
import logging
import queue
import tempfile
import threading
import weakref
from collections import OrderedDict

import numpy as np
import pytest

from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from quorumlab.sim_core.model_process.checkpoints.snapshots import Schedule
from tests.support.own_models.pickles import dumps, loads


class Link:
    def __init__(self, before):
        self.before = before

    def itself(self):
        return self


def copied(value):
    return loads(dumps(value, [__name__]))


def warning_about(value, **options):
    model = Link(value)
    with pytest.raises(Obstacle) as raised:
        dumps(model, [__name__], **options)
    return raised.value.warning([("M", model)])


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


@pytest.mark.parametrize(
    "opener",
    [open, gzip.open, bz2.open, lambda _, mode: tempfile.NamedTemporaryFile(mode)],  # noqa: SIM115
)
@pytest.mark.parametrize("mode", ["wt", "wb"])
def test_closed_file_stays_closed_and_is_not_touched(opener, mode, tmp_path):
    with opener(tmp_path / "file", mode) as file:
        assert "an open file" in warning_about(file)["message"]
    (tmp_path / "file").write_text("kept")
    copy = copied(copied(file))
    assert (copy.closed, (tmp_path / "file").read_text()) == (True, "kept")
    with pytest.raises(ValueError, match="closed file"):
        copy.write("x")


def test_csv_writer_is_saved_once_its_file_is_closed(tmp_path):
    with (tmp_path / "file").open("w") as file:
        rows = csv.DictWriter(file, ["a"])
        assert warning_about(rows)["subjects"] == ["M.before.writer"]
    assert copied(rows).fieldnames == ["a"]


@pytest.mark.parametrize("kind", [dict, OrderedDict])
def test_views_follow_their_dict(kind):
    held = kind(a=1)
    *views, copy = copied((held.keys(), held.values(), held.items(), held))
    copy["b"] = 2
    assert list(map(list, views)) == [["a", "b"], [1, 2], [("a", 1), ("b", 2)]]


def test_queue_is_saved_unless_it_may_be_in_use():
    events = queue.PriorityQueue()
    events.put(2)
    copy = copied(events)
    copy.put(1)
    assert [copy.get_nowait(), copy.get_nowait(), copy.empty()] == [1, 2, True]
    assert warning_about(events, has_threads=True)["subjects"] == ["M.before.mutex"]
    with (lock := threading.RLock()):
        assert "Release locks" in warning_about(lock)["advice"]
    assert copied(lock).acquire(blocking=False)


def test_log_handler_is_saved_if_it_only_prints(capsys):
    copied(logging.StreamHandler()).handle(logging.makeLogRecord({"msg": "hello"}))
    assert capsys.readouterr().err == "hello\n"
    handler, logger = logging.StreamHandler(io.StringIO()), logging.getLogger(__name__)
    assert "addHandler()" in warning_about(handler)["advice"]
    logger.addHandler(handler)
    assert copied(logger).handlers == [handler]
    logger.removeHandler(handler)


class Slotted:
    __slots__ = ("plan",)

    def __init__(self, plan):
        self.plan = plan


@pytest.mark.parametrize(
    ("hold", "path"),
    [
        (lambda it: {(1, 2): [0, Slotted(it)]}, "[(1, 2)][1].plan"),
        (lambda it: {Link(it): None}, "[<Link>].before"),
        (lambda it: np.array([[None, Link(it)]]), "[0][1].before"),
        (lambda it: Link(lambda: it), ".before"),
    ],
)
def test_warning_has_the_path(hold, path):
    assert warning_about(hold(n for n in ()))["subjects"] == [f"M.before{path}"]


def test_containers_that_would_differ_only_later_are_refused():
    emptied, link = set(range(99)), Link(None)
    for n in range(99):
        emptied.remove(n)
    assert "order of a set" in warning_about([emptied])["message"]
    assert "id()" in warning_about({id(link): link})["message"]
    assert copied(Link([set(range(99)), {1: link}])).before[0] == set(range(99))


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

import pytest

from quorumlab.sim_core.runs.simulate import Resources, SharingReport
from quorumlab.tasks.execution.fork_sharing import ForkSharing


def measured(run_seconds, isolation_seconds, n_waiting):
    sharing = ForkSharing()
    for _ in range(10):
        sharing.add(Resources(run_seconds, 0, 0, isolation_seconds=isolation_seconds))
    return sharing, sharing.limit_batch(1_000, n_waiting, 2)


def report(sharing, **fields):
    sharing.add(Resources(0, 0, 0, sharing=SharingReport(**fields)))


@pytest.mark.parametrize(
    ("run_seconds", "isolation_seconds", "n_waiting", "is_tried"),
    [
        (0.012, 0.004, 20_000, True),
        (0.012, 0.004, 1_000, False),  # its forks take 4 s
        (1.0, 0.004, 20_000, False),  # they take under 1 % of the time
        (0.012, 0.0, 20_000, False),  # the user has chosen the isolation
    ],
)
def test_only_many_short_runs_get_a_trial(run_seconds, isolation_seconds, n_waiting, is_tried):
    sharing, max_runs = measured(run_seconds, isolation_seconds, n_waiting)
    assert sharing.is_wanted == is_tried
    assert max_runs == (25 if is_tried else 1_000)
    assert sharing.summary() is None


def test_trial_with_a_gain_leads_to_full_batches():
    sharing, _ = measured(0.012, 0.004, 20_000)
    for seconds in (0.005, 0.005, 0.2, 0.005, 0.005, 0.03, 0.005):  # two were disturbed
        report(sharing, n_runs=25, shared_seconds=seconds, alone_seconds=0.012)
    assert sharing.is_wanted
    assert sharing.limit_batch(1_000, 19_000, 2) == 1_000
    assert sharing.summary().startswith("175 short runs shared forks")


def test_trial_without_a_gain_ends_the_sharing():
    sharing, _ = measured(0.012, 0.004, 20_000)
    for _ in range(4):
        report(sharing, n_runs=25, shared_seconds=0.0115, alone_seconds=0.012)
    assert sharing.limit_batch(1_000, 19_000, 2) == 1_000
    assert not sharing.is_wanted
    assert sharing.summary().endswith("because sharing one saved too little time")


def test_one_obstacle_ends_the_sharing_for_good():
    sharing, _ = measured(0.012, 0.004, 20_000)
    report(sharing, obstacle="a run differs")
    report(sharing, n_runs=1_000, shared_seconds=0.001, alone_seconds=0.012)
    sharing.limit_batch(1_000, 19_000, 2)
    assert not sharing.is_wanted
    assert sharing.summary() == (
        "after 1,000 runs in shared forks, each run had a fork of its own, because a run differs"
    )

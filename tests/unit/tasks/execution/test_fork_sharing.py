from quorumlab.sim_core.runs.shared_forks import DIFFERS
from quorumlab.sim_core.runs.simulate import SharingReport
from quorumlab.tasks.execution.fork_sharing import ForkSharing


def asked_for():
    sharing = ForkSharing()
    sharing._is_asked_for = True
    return sharing


def test_nothing_is_said_unless_sharing_was_asked_for():
    assert ForkSharing().summary() is None


def test_first_obstacle_is_named():
    sharing = asked_for()
    assert sharing.add(SharingReport(obstacle=DIFFERS)) is None
    sharing.add(SharingReport(obstacle="of something else"))
    assert sharing.summary() == f"the runs could not share a fork, because {DIFFERS}"


def test_sharing_ends_after_three_groups_in_a_row_without_a_run():
    sharing = asked_for()
    for n_runs in (0, 0, 1_000, 0, 0):
        sharing.add(SharingReport(n_runs))
    assert "because" not in sharing.summary()
    sharing.add(SharingReport(0))
    assert sharing.summary().startswith("1,000 runs shared forks. The others could not share")

"""A profile names what was slow or grew; results are those of runs without a profile."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.sim_core.runs.worker.batch import Attachment, simulate_jobs
from quorumlab.sim_core.settings import ProfileKind
from quorumlab.tasks.monitoring.profilers import simulate_with_profilers, with_profiler
from tests.support.faults import fault_points


@pytest.mark.parametrize(
    ("kind", "fault", "report", "culprits"),
    [
        ("time", "delay", "time.txt", ["_delay"]),
        ("growth", "leak", "growth.txt", ["fault_points.py", "(+614"]),  # KiB in 24 steps
    ],
)
def test_profile_names_the_culprit_and_changes_no_result(
    make_spec: Callable[..., RunSpec],
    monkeypatch: pytest.MonkeyPatch,
    kind: ProfileKind,
    fault: str,
    report: str,
    culprits: list[str],
) -> None:
    monkeypatch.setattr(fault_points, "_FAULTS", fault_points.parse_faults(f"step:0:{fault}"))
    monkeypatch.setattr(fault_points, "_LEAKED", [])
    actions = [fault_points.fault_point]
    monkeypatch.setattr("quorumlab.sim_core.system.machine.fault_points.actions", actions)
    spec = make_spec(simulation={"steps": 48})
    plain = [item.head for item in simulate_jobs([(spec, None)]) if isinstance(item, Segment)]
    items = list(simulate_with_profilers([(with_profiler(spec, kind), None)]))
    assert [item.head for item in items if isinstance(item, Segment)] == plain
    reports = {item.name: item.content.decode() for item in items if isinstance(item, Attachment)}
    for culprit in culprits:
        assert culprit in reports[report]

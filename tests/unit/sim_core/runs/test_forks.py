"""Runs that share their first steps simulate them once, and equal the runs that they would be alone."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.runs import prefixes
from quorumlab.sim_core.runs.prefixes import prefix_batches
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate
from quorumlab.sim_core.runs.worker.batch import Job, RunError, simulate_jobs
from quorumlab.tasks.execution.scheduling.schedule import Schedule

MakeSpec = Callable[..., RunSpec]
N_STEPS, FORK, EVERY = 14, 7, 4
POISONERS = {"adversary": {"kind": "poisoner", "share": 0.4}}
POLICIES: dict[str, dict[str, Any]] = {
    "unchanged": {},
    "poisoners": POISONERS,
    "rule": {"consensus": {"kind": "bft", "vote_deadline": 2}},
    "weights": {"consensus": {"kind": "weighted", "vote_deadline": 1}},
    "voting": {"voting": {"mode": "competence", "competence": 0.4}},
    "signatures": {"signature": {"match_radius": 3.5, "cooldown_steps": 1}},
    "sleepers": {"adversary": {"kind": "sleeper", "wake_reputation": 0.51}},
    "everything": {"consensus": {"kind": "bft"}, "signature": {"min_support": 1}, **POISONERS},
}


@pytest.fixture
def branch(make_spec: MakeSpec) -> MakeSpec:
    """Return a function from a policy and the step from which it holds to a run."""

    def make(policy: str, step: int = FORK, steps: int = N_STEPS, **more: Any) -> RunSpec:
        later = {"step": step, **POLICIES[policy]} if POLICIES[policy] else {}
        settings = {"detail": "all", "checkpoint_every": EVERY, **more}
        return make_spec(
            simulation={"nodes": 12, "steps": steps},
            signature={"cooldown_steps": 2},
            intervention=later,
            **settings,
        )

    return make


@pytest.fixture
def stepped(monkeypatch: pytest.MonkeyPatch) -> Counter[int]:
    """Return how often each step is simulated."""
    found: Counter[int] = Counter()
    step = SimulatedNetwork.step

    def count(self: SimulatedNetwork) -> None:
        found[self.state.step] += 1
        step(self)

    monkeypatch.setattr(SimulatedNetwork, "step", count)
    return found


def content(segments: list[Segment]) -> dict[str, Any]:
    """Return the results of a run, however it was divided into segments."""
    last = segments[-1]
    return {
        "blocks": [block for segment in segments for block in segment.blocks],
        "end": (last.next_step, last.head, last.checkpoint, last.metrics),
        **{k: b"".join(s.rows[k].tobytes() for s in segments if k in s.rows) for k in last.rows},
    }


def simulate_together(jobs: list[Job]) -> dict[str, list[Segment]]:
    """Return the segments of runs that are executed one after the other, by run key."""
    found: dict[str, list[Segment]] = {spec.run_key: [] for spec, _ in jobs}
    for item in simulate_jobs(jobs):
        assert isinstance(item, Segment), item
        found[item.run_key].append(item)
    return found


def assert_as_alone(found: dict[str, list[Segment]], specs: list[RunSpec]) -> None:
    for spec in specs:
        assert content(found[spec.run_key]) == content(list(simulate(spec)))


def test_branches_share_their_first_steps_and_equal_the_runs_alone(
    branch: MakeSpec, stepped: Counter[int]
):
    specs = [branch(policy) for policy in POLICIES]
    found = simulate_together([(spec, None) for spec in specs])
    assert stepped == {step: 1 if step < FORK else len(specs) for step in range(N_STEPS)}
    assert_as_alone(found, specs)
    ends = {segments[-1].blocks[-1].digests for segments in found.values()}
    assert len(ends) > 5, "policies make a difference"


def test_runs_that_fork_at_different_steps_share_what_they_can(
    branch: MakeSpec, stepped: Counter[int]
):
    steps = {"unchanged": 1, "poisoners": 10, "rule": 7, "weights": 3, "everything": 20}
    [specs] = prefix_batches([branch(policy, step) for policy, step in steps.items()])
    found = simulate_together([(spec, None) for spec in specs])
    assert sum(stepped.values()) == N_STEPS + 2 + (N_STEPS - 10) + (N_STEPS - 7) + (N_STEPS - 3)
    assert_as_alone(found, specs)


def test_runs_share_nothing_where_their_first_steps_differ(branch: MakeSpec):
    first = branch("poisoners")
    others = [
        branch("rule", seed=2),
        branch("rule", replicate=1),
        branch("rule", detail="votes"),
        branch("rule", checkpoint_every=3),
        branch("rule", response={"blacklist_capacity": 1}),
    ]
    for other in others:
        assert len(prefix_batches([first, other])) == 2
    assert len(prefix_batches([first, branch("rule", steps=20)])) == 1, "only longer"


def test_shared_steps_that_need_too_much_memory_are_simulated_again(
    branch: MakeSpec, stepped: Counter[int], monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(prefixes, "MAX_KEPT_BYTES", 1_000)
    simulate_together([(branch(policy), None) for policy in ("unchanged", "poisoners", "rule")])
    assert set(stepped.values()) == {3}


def test_driver_that_dies_after_any_segment_loses_time_only(branch: MakeSpec):
    specs = [branch(policy) for policy in ("unchanged", "poisoners", "rule")]
    whole = list(simulate_jobs([(spec, None) for spec in specs]))
    for n in range(len(whole)):
        kept: dict[str, list[Segment]] = {spec.run_key: [] for spec in specs}
        for segment in whole[:n]:
            kept[segment.run_key].append(segment)
        left = [s for s in specs if not kept[s.run_key] or not kept[s.run_key][-1].is_last]
        last = {key: segments[-1].checkpoint for key, segments in kept.items() if segments}
        for key, rest in simulate_together([(s, last.get(s.run_key)) for s in left]).items():
            kept[key] += rest
        assert_as_alone(kept, specs)


def test_run_that_fails_does_not_harm_the_others(branch: MakeSpec):
    other = branch("poisoners")
    jobs = [(replace(branch("unchanged"), memory_mb=1), None), (other, None)]
    items = list(simulate_jobs(jobs))
    assert sum(isinstance(item, RunError) for item in items) == 1
    found = [item for item in items if item.run_key == other.run_key]
    assert_as_alone({other.run_key: found}, [other])


@pytest.mark.parametrize("policy", ["weights", "sleepers", "everything"])
def test_run_resumes_and_grows_across_its_fork(branch: MakeSpec, policy: str):
    spec = branch(policy)
    *_, whole = simulate(spec)
    for segment in simulate(replace(spec, checkpoint_every=1)):
        if not segment.is_last:
            *_, resumed = simulate(spec, segment.checkpoint)
            assert (resumed.checkpoint, resumed.metrics) == (whole.checkpoint, whole.metrics)
    for steps in (5, FORK, 9):
        *_, short = simulate(branch(policy, steps=steps))
        *_, grown = simulate(spec, short.checkpoint)
        assert (grown.checkpoint, grown.metrics) == (whole.checkpoint, whole.metrics)


def test_batches_keep_runs_with_shared_steps_together(branch: MakeSpec):
    points = [
        [branch(policy, replicate=replicate) for replicate in range(3)] for policy in POLICIES
    ]
    waiting = Schedule(points, n_workers=3)
    batches = [waiting.take(3) for _ in range(3)]
    assert not waiting
    assert [{spec.replicate for spec in batch.specs} for batch in batches] == [{0}, {1}, {2}]


def test_branches_are_not_split_to_occupy_more_workers(branch: MakeSpec):
    waiting = Schedule([[branch(policy)] for policy in POLICIES], n_workers=8)
    assert len(waiting.take(8, waiting.most_runs).specs) == len(POLICIES)


@pytest.mark.parametrize(
    ("groups", "names"),
    [
        ({"intervention": {"step": 3}}, "intervention"),
        ({"intervention": {"voting": {}}}, r"intervention\.voting"),
        ({"intervention": {"step": 0, "voting": {}}}, r"intervention\.step"),
        ({"intervention": {"step": 3, "adversary": {"kind": "sybil"}}}, "adversary"),
        ({"intervention": {"step": 3, "consensus": {"kind": "bft", "committee": 2}}}, "voters"),
        (
            {"adversary": {"kind": "sybil"}, "intervention": {"step": 3, "voting": {}}},
            "join_step",
        ),
    ],
)
def test_impossible_intervention_is_refused(
    make_spec: MakeSpec, groups: dict[str, Any], names: str
):
    with pytest.raises(ValueError, match=names):
        make_spec(**groups)

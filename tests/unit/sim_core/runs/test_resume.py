"""A run that was interrupted and resumed equals the run that was not."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.errors import RunTimeout, RunTooLarge
from quorumlab.sim_core.runs.simulate import Segment, simulate
from quorumlab.sim_core.runs.worker.batch import RunError, simulate_jobs

N_STEPS = 14
CASES: dict[str, dict[str, Any]] = {
    "defaults": {},
    "mahalanobis, poisoners, churn": {
        "detector": {"kind": "mahalanobis"},
        "adversary": {"kind": "poisoner", "share": 0.3},
        "churn": {"crash_rate": 0.15, "recovery_rate": 0.4},
        "response": {"blacklist_capacity": 2},
    },
    "isolated, quantile, flippers": {
        "dissemination": {"kind": "none"},
        "detector": {"kind": "zscore", "threshold": {"mode": "quantile"}},
        "adversary": {"kind": "flipper"},
        "metrics": {"from_step": 5},
    },
    "competence, supermajority over all": {
        "voting": {"mode": "competence", "competence": 0.7},
        "consensus": {"kind": "supermajority", "base": "all", "vote_deadline": 2},
        "signature": {"cooldown_steps": 1},
    },
}


def joined(segments: list[Segment]) -> tuple[Any, ...]:
    """Return the results of a run, however it was divided into segments."""
    rows = {
        kind: np.concatenate([s.rows[kind] for s in segments if kind in s.rows]).tobytes()
        for kind in KINDS
    }
    blocks = [block for s in segments for block in s.blocks]
    last = segments[-1]
    return rows, blocks, last.head, last.metrics, last.next_step, last.checkpoint


@pytest.mark.parametrize("case", CASES)
def test_resumed_run_equals_uninterrupted_run_at_every_step(make_spec, case: str):
    settings = {"simulation": {"steps": N_STEPS}, **CASES[case]}
    spec = make_spec(detail="all", checkpoint_every=N_STEPS, **settings)
    [whole] = simulate(spec)
    steps = list(simulate(replace(spec, checkpoint_every=1)))
    assert joined(steps) == joined([whole])
    for step in range(1, N_STEPS):
        resumed = list(simulate(replace(spec, checkpoint_every=4), steps[step - 1].checkpoint))
        assert resumed[0].first_step == step
        assert joined(steps[:step] + resumed) == joined([whole])


def test_segments_end_at_multiples_of_their_length_and_at_the_horizon(make_spec):
    first, second, last = simulate(make_spec(checkpoint_every=5))
    assert [(s.first_step, s.next_step) for s in (first, second, last)] == [
        (0, 5),
        (5, 10),
        (10, 12),
    ]
    assert [s.is_last for s in (first, second, last)] == [False, False, True]
    longer = make_spec(checkpoint_every=5, simulation={"steps": 16})
    resumed = simulate(longer, last.checkpoint)
    assert [(s.first_step, s.next_step) for s in resumed] == [(12, 15), (15, 16)]


def test_run_that_takes_too_long_is_stopped(make_spec):
    ticks = iter(range(1_000))
    spec = replace(make_spec(), max_seconds=7.5)
    segments = simulate(spec, clock=lambda: float(next(ticks)))
    assert next(segments).next_step == 4
    with pytest.raises(RunTimeout, match=r"max_seconds=7\.5"):
        list(segments)


def test_time_in_which_the_ledger_writes_does_not_count(make_spec):
    now, seconds = [0.0], []
    for segment in simulate(replace(make_spec(), max_seconds=1.0), clock=lambda: now[0]):
        seconds.append(segment.resources.wall_seconds)
        now[0] += 100
    assert seconds == [0, 0, 0]


def test_run_whose_process_is_too_large_is_stopped_after_its_segment(make_spec):
    sizes = iter([100.0, 101.5])
    segments = simulate(replace(make_spec(), memory_mb=100), resident=lambda: next(sizes))
    assert [next(segments).next_step, next(segments).next_step] == [4, 8]
    with pytest.raises(RunTooLarge, match=r"limits\.memory_mb=100"):
        next(segments)


def test_failed_run_stops_no_other(make_spec, monkeypatch: pytest.MonkeyPatch):
    step = SimulatedNetwork.step

    def fail_in_one_run(network: SimulatedNetwork) -> None:
        if network.config.voting.mode == "competence":
            raise ZeroDivisionError("unexpected")
        step(network)

    monkeypatch.setattr(SimulatedNetwork, "step", fail_in_one_run)
    bugged = make_spec(voting={"mode": "competence"})
    damaged, too_large = make_spec(replicate=1), replace(make_spec(replicate=2), memory_mb=64)
    valid = make_spec(detail="all")
    results = list(
        simulate_jobs([(bugged, None), (damaged, b"damaged"), (too_large, None), (valid, None)])
    )
    errors = {r.run_key: r.traceback for r in results if isinstance(r, RunError)}
    assert list(errors) == [bugged.run_key, damaged.run_key, too_large.run_key]
    for trace, name in zip(
        errors.values(), ("ZeroDivisionError", "CheckpointMismatch", "RunTooLarge"), strict=True
    ):
        assert name in trace
    segments = [r for r in results if isinstance(r, Segment) and r.run_key == valid.run_key]
    assert joined(segments) == joined(list(simulate(valid)))

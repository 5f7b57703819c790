"""Let a run start from the warm-up of another run.

Runs that differ only in their intervention are identical until the earlier intervention. With

    intervention.step=400 intervention.tax=0,0.01,0.05 simulation.steps=500

a seed has three runs, whose first 400 steps are the same. These steps are the *warm-up*.

1. One run, the *leader*, simulates all 500 steps, and takes a checkpoint before step 400.
2. The others, its *followers*, wait until that checkpoint is in the ledger (`waves`), and until one such
   checkpoint has been checked against a run from step 0 (`tasks/execution/followers.py`).
3. Each follower gets a copy of the leader's series up to the checkpoint, with new hashes. It
   resumes from the leader's checkpoint as an interrupted run would from its own (`branch_off`).

So a follower is a complete run, which can be verified, extended and deleted by itself. The ledger
keeps the leader's checkpoint, and a policy that is added later starts from it too.

The built-in model shares steps in the same way, but passes them on within a batch (see `batch.py`),
because its runs take milliseconds and advance together. A user's runs may take hours. Through the
ledger, they can follow on any worker, after a kill, and on another day.

Only the leader stores the warm-up's checkpoint, since a copy for each policy would multiply the disk
space. A follower that is killed starts from that checkpoint again.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from quorumlab.sim_core.model_interface.capabilities import Branching
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.simulation import Arrays
from quorumlab.sim_core.runs.checkpoints import Checkpoint, encode
from quorumlab.sim_core.runs.simulate import RunSpec, Segment
from quorumlab.sim_core.runs.steps.hash_chain import first_hash
from quorumlab.sim_core.runs.steps.series import Series, encode_values
from quorumlab.sim_core.runs.worker.batch import as_steps_of, rehashed, shared_steps

MOST_LEADERS = 8
"""The maximum number of leaders for one seed.

Each leader makes later runs wait, which costs more than repeating a few steps.
"""


class Branch(NamedTuple):
    """The steps and the state that a follower takes over from its leader."""

    steps: Segment
    """The warm-up as the follower's first steps.

    The segment has no checkpoint, since the leader's checkpoint is already stored.
    """
    checkpoint: bytes
    """The leader's checkpoint, rewritten for the follower, which resumes from it."""


def warm_up_end(spec: RunSpec) -> int | None:
    """Return the step of the checkpoint that a run stores for others, if there is one."""
    if not Project.of(spec.model).stores_warm_ups:
        return None
    return Branching.of(spec.model).change_step(spec.resolved().config)


def waves(group: Sequence[RunSpec]) -> list[list[RunSpec]]:
    """Split runs with a common warm-up into waves. Each wave waits for the last run of the one before.

    Runs with interventions at steps 200, 200, 400 and 400 give the waves [200], [200, 400] and [400].

    The second run leads, and not the first. The check of the warm-up needs a leader whose policy has an
    effect, and a sweep often begins with the control.
    """
    ends = {spec.run_key: shared_steps(spec.resolved()) for spec in group}
    steps = sorted({end for end in ends.values() if 0 < end < group[0].steps})
    without_leader = set(steps[:: max(1, math.ceil(len(steps) / MOST_LEADERS))])
    all_waves: list[list[RunSpec]] = [[]]
    ordered = sorted(group, key=lambda spec: ends[spec.run_key])
    if len(ordered) > 1 and ends[ordered[0].run_key] == ends[ordered[1].run_key]:
        ordered[:2] = reversed(ordered[:2])
    for spec in ordered:
        all_waves[-1].append(spec)
        if ends[spec.run_key] in without_leader:
            without_leader.remove(ends[spec.run_key])
            all_waves.append([])
    return [wave for wave in all_waves if wave]


def with_witness(groups: Sequence[list[RunSpec]]) -> list[list[RunSpec]]:
    """Split the first group, so that a run with its latest intervention starts at step 0 at once.

    The check of the warm-up needs such a run. Interventions at steps 200, 200, 400 and 400 become the
    groups [400, 400] and [200, 200].
    """
    first, *others = groups
    ends = [shared_steps(spec.resolved()) for spec in first]
    latest = max((end for end in ends if end < first[0].steps), default=0)
    late = [spec for spec, end in zip(first, ends, strict=True) if end >= latest]
    early = [spec for spec, end in zip(first, ends, strict=True) if end < latest]
    return [group for group in (late, early, *others) if group]


def branch_off(spec: RunSpec, leader: Checkpoint, series: Series, state: Arrays) -> Branch | None:
    """Return the start of a follower.

    Args:
        spec: The follower.
        leader: The leader's checkpoint at the end of the warm-up.
        series: The leader's series up to that checkpoint.
        state: The follower's state, which the model has derived from the leader's state.

    Returns:
        The branch, or None if the series were changed after they were stored, so that their hash
            differs from that of the checkpoint. A copy would hide such a change behind new hashes.
    """
    encoded_series = {
        name: encode_values([*values.tolist(), *[math.nan] * (leader.step - len(values))])
        for name, values in series.items()
    }
    steps = Segment(leader.run_key, 0, leader.step, leader.head, (), {}, None, {}, is_last=False)
    steps = replace(steps, series=encoded_series)
    if rehashed(steps, spec.model, first_hash(leader.run_key))[1] != leader.head:
        return None
    follower_steps = as_steps_of(steps, spec, first_hash(spec.run_key))
    return Branch(
        follower_steps, encode(Checkpoint(spec.run_key, leader.step, follower_steps.head, state))
    )

"""Hold back the followers of an experiment until the saved warm-up has passed its check.

A *follower* is a run that starts from the saved warm-up of another run, its *leader*
(`sim_core/runs/warm_ups.py`). The check (`check_warm_up.py`) is done before the first follower
starts, not after the last one ends. A wrong result is therefore never stored, shown, reused by
another command, or delivered to the user's folder.

For example, with `intervention.tax=0,0.01,0.05` and five seeds:

1. The five leaders start at step 0. They use the second tax, 0.01, because the first policy of a
   sweep is often a control that has no effect. This module holds back their followers.
2. The first leader that completes all its steps becomes the *witness*: the run that the check
   repeats. The check runs in parallel with the other leaders. If the model ends its runs early, as
   an epidemic model does, the longest run becomes the witness.
3. If the check confirms the warm-up, the followers start from the warm-up. If the check finds a
   difference, they start at step 0, with a warning that gives the reason.

If an earlier experiment has stored the warm-ups, there is no leader. In that case, one follower is
simulated from step 0 to serve as the witness. If the witness's policy had no effect, a follower
with a different policy is simulated from step 0 as the next witness. The other followers keep
waiting, even those with the policy that had no effect, because that policy may have an effect with
another seed or parameter value. After `MOST_TRIES` checks without a confirmation, all runs start at
step 0.

A confirmation does not cover runs that have a later intervention or more steps than the witness.
During a longer warm-up, the model accumulates more state that a copy could lose. Also, lost state
may affect the results only many steps later.

Runs that would resume from their own checkpoints are held back too, because a checkpoint is the
same kind of copy as a saved warm-up. One of these runs may have to restart at step 0 to serve as
the witness. If a command has ended before its witness finished, the next command lets these runs
resume. Without this exception, a command whose time limit is shorter than one run would never make
progress.

The verdict is stored in the workspace. A confirmation applies to the experiment, so resuming the
experiment does not repeat the check. If the check finds a difference, the verdict applies to this
version of the model. From then on, if a run of this version has an intervention, it neither saves
checkpoints nor resumes from them.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.runs.execution import Execution
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.runs.worker.batch import shared_steps
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.tasks.execution.warm_up_verdict import Finding, Verdict
from quorumlab.tasks.session import Session

if TYPE_CHECKING:
    from quorumlab.tasks.execution.find_warm_ups import WarmUps

MOST_TRIES = 3
"""The maximum number of checks without a confirmation.

Each check may take as long as a whole run, while the other followers wait.
"""
ENOUGH_ENDED = 10
"""How many runs to wait for if the model ends all runs early.

The followers wait until these runs have ended. The longest of these runs becomes the witness.
"""
NO_WITNESS = (
    "the warm-up is not shared, because it could not be checked: the runs that were tried showed no "
    "effect of their policy, or did not end"
)
"""This message is a note, not a warning, because not sharing the warm-up only costs time."""


class _Reach(NamedTuple):
    """The intervention step and the horizon that a check must cover for a run."""

    step: int
    """The step of the run's intervention, or 0 if the run ends before any intervention."""
    horizon: int

    @classmethod
    def of(cls, spec: RunSpec) -> _Reach:
        step = shared_steps(spec.resolved())
        return cls(step if step < spec.steps else 0, spec.steps)

    def covers(self, other: _Reach) -> bool:
        return self.step >= other.step and self.horizon >= other.horizon


class _Ended(NamedTuple):
    """A run that has been simulated from step 0 without an interruption."""

    spec: RunSpec
    n_steps: int


NOTHING = _Reach(-1, -1)


@dataclass
class _Trust:
    """The state of the warm-up check for one version of a model."""

    refusal_file: Path
    record_file: Path
    """Stores this experiment's `confirmed` list, and its number of unfinished witnesses.
    """
    confirmed: list[_Reach] = field(default_factory=list)
    holds_resumed: bool = True
    refusal: Verdict | None = None
    n_tries: int = 0
    agreed: set[str] = field(default_factory=set)
    """The policies whose check was inconclusive.

    The repeated run matched the stored run, but the policy had no effect.
    """
    held: list[RunSpec] = field(default_factory=list)
    expected: dict[str, RunSpec] = field(default_factory=dict)
    """The runs that were released to start at step 0 and have not ended yet, by run key."""
    witnesses: list[_Ended] = field(default_factory=list)
    is_checking: bool = False

    def read(self) -> None:
        if self.refusal_file.exists():
            self.refusal = Verdict(
                Finding.DIFFERS, tuple(json.loads(self.refusal_file.read_text()))
            )
        if self.record_file.exists():
            record = json.loads(self.record_file.read_text())
            self.confirmed = [_Reach(*reach) for reach in record["confirmed"]]
            self.n_tries = record["n_tries"]
            self.holds_resumed = self.n_tries == 0

    def write(self, n_tries: int) -> None:
        record = {"confirmed": self.confirmed, "n_tries": n_tries}
        write_whole(self.record_file, json.dumps(record))

    def is_decided(self, spec: RunSpec) -> bool:
        if self.refusal is not None:
            return True
        reach = _Reach.of(spec)
        return any(confirmed.covers(reach) for confirmed in self.confirmed)

    def is_untried(self, spec: RunSpec) -> bool:
        """Return whether a check with this run as the witness could show something new."""
        return not self.is_decided(spec) and not (self.agreed and _policy_key(spec) in self.agreed)

    def farthest(self, specs: Iterable[RunSpec]) -> _Reach:
        """Return the latest intervention step among the runs that still need a check.

        The result also holds the longest horizon among the runs with that intervention step.
        """
        return max(map(_Reach.of, filter(self.is_untried, specs)), default=NOTHING)


class Followers:
    """Decides which runs may start from a saved warm-up.

    One instance serves all rounds of a command. Batches call `may_follow`, `starts_over`, `refusal`
    and `learn` from their threads. The loop in `tasks/stages/simulate.py` calls all other methods.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._trusts: dict[str, _Trust] = {}
        """The state of each check, by the hash of the model's name and version."""
        self._trust_by_point: dict[str, _Trust] = {}
        self._verdicts: list[tuple[RunSpec, Verdict]] = []
        self._warm_ups: WarmUps | None = None
        self._resumed: Collection[str] = ()
        self._starting_over: set[str] = set()
        self._has_groups = False

    def begin_round(self, warm_ups: WarmUps) -> None:
        """Begin a new round with the given stored warm-ups."""
        self._warm_ups = warm_ups
        self._resumed = warm_ups.resumable
        self._trust_by_point = {}
        for trust in self._trusts.values():
            trust.expected.clear()
            trust.witnesses.clear()  # the method may have removed these runs from the experiment

    def note_groups(self, groups: Iterable[Sequence[RunSpec]]) -> None:
        """Record whether any runs of the round have a warm-up in common."""
        self._has_groups = any(len(group) > 1 for group in groups)

    def admit(self, specs: Iterable[RunSpec]) -> list[RunSpec]:
        """Return the runs that may go to a worker now, and hold back the others."""
        admitted = []
        for spec in specs:
            trust = self._trust_of(spec)
            key = spec.run_key
            if key in trust.expected or trust.is_decided(spec):
                admitted.append(spec)
            elif self._must_wait(spec, trust):
                trust.held.append(spec)
            else:
                if key not in self._resumed:
                    trust.expected[key] = spec
                admitted.append(spec)
        return admitted

    def _must_wait(self, spec: RunSpec, trust: _Trust) -> bool:
        if spec.run_key in self._resumed:
            if not trust.holds_resumed:
                return False
            if self._has_groups:
                return True
        return self._warm_ups is not None and self._warm_ups.has_one_for(spec)

    @property
    def holds_runs(self) -> bool:
        """Whether any run is held back."""
        return any(trust.held for trust in self._trusts.values())

    def remove(self, is_removed: Callable[[RunSpec], bool]) -> list[RunSpec]:
        """Remove and return the held runs for which `is_removed` is true."""
        removed: list[RunSpec] = []
        for trust in self._trusts.values():
            removed += filter(is_removed, trust.held)
            trust.held = [spec for spec in trust.held if not is_removed(spec)]
        return removed

    def ended(self, done: Mapping[str, Execution], errors: Collection[str]) -> None:
        """Record the ended runs of a batch, and keep those that can serve as witnesses.

        Args:
            done: The execution of each run of the batch, by run key.
            errors: The keys of the runs that have failed.
        """
        for trust in self._trusts.values():
            for key, execution in done.items():
                spec = trust.expected.pop(key, None)
                is_uninterrupted = not (execution.resumed_from_step or execution.steps_shared)
                is_uninterrupted &= execution.is_over and key not in errors
                if spec is not None and is_uninterrupted and trust.is_untried(spec):
                    (row,) = self._session.ledger.runs_of(self._session.name, keys=[key])
                    trust.witnesses.append(_Ended(spec, row.details.get(LENGTH, spec.steps)))

    def released(self, *, is_idle: bool) -> list[RunSpec]:
        """Return the held runs that can start now.

        A run is released either because a check has reached a verdict, or to become a witness.

        Args:
            is_idle: Whether no run is executing or waiting for a worker. In that case no run can
                become a witness unless a held run is released.
        """
        released = []
        while self._verdicts:
            released += self._act_on(*self._verdicts.pop())
        for trust in self._trusts.values():
            if is_idle and not released:  # other commands have taken the runs that were expected
                trust.expected.clear()
            if trust.held and not trust.is_checking and not self._choose_witness(trust):
                expected = trust.farthest(trust.expected.values())
                is_hopeless = is_idle and not released
                if expected < trust.farthest(trust.held) or is_hopeless:
                    released += self._next_try(trust)
        return released

    def witness(self) -> RunSpec | None:
        """Return the run with which a check should begin now, if any.

        Call `begin_check` when the check starts.
        """
        for trust in self._trusts.values():
            if trust.held and not trust.is_checking and (spec := self._choose_witness(trust)):
                return spec
        return None

    def begin_check(self, witness: RunSpec) -> None:
        """Record that a batch has begun to check the warm-up with this witness."""
        trust = self._trust_of(witness)
        trust.witnesses = [
            candidate for candidate in trust.witnesses if candidate.spec is not witness
        ]
        trust.is_checking = True

    def learn(self, witness: RunSpec, verdict: Verdict) -> None:
        """Record the verdict of a check. The next call of `released` acts on the verdict."""
        self._verdicts.append((witness, verdict))

    def may_follow(self, spec: RunSpec) -> bool:
        """Return whether a run may start from a saved warm-up."""
        trust = self._trust_of(spec)
        return trust.refusal is None and trust.is_decided(spec)

    def starts_over(self, spec: RunSpec) -> bool:
        """Return whether a run must ignore its checkpoints in order to become a witness.

        After a run is chosen as a witness, only the first call for that run returns True.
        """
        is_chosen = spec.run_key in self._starting_over
        self._starting_over.discard(spec.run_key)
        return is_chosen

    def refusal(self, spec: RunSpec) -> Verdict | None:
        """If a verdict forbids this model to use saved warm-ups, return that verdict."""
        return self._trust_of(spec).refusal

    def _act_on(self, witness: RunSpec, verdict: Verdict) -> list[RunSpec]:
        trust = self._trust_of(witness)
        trust.is_checking = False
        if verdict.finding is Finding.CONFIRMED:
            trust.confirmed.append(_Reach.of(witness))
            trust.n_tries = 0
            trust.agreed.clear()
        elif verdict.finding is Finding.NO_EFFECT:
            trust.agreed.add(_policy_key(witness))
            trust.n_tries = max(trust.n_tries, len(trust.agreed))
        elif verdict.finding is not Finding.NO_WARM_UP:
            trust.refusal = verdict
        if verdict.finding is Finding.DIFFERS:
            write_whole(trust.refusal_file, json.dumps(verdict.warnings))
        trust.write(n_tries=0)
        decided = [spec for spec in trust.held if trust.is_decided(spec)]
        trust.held = [spec for spec in trust.held if not trust.is_decided(spec)]
        return decided

    def _choose_witness(self, trust: _Trust) -> RunSpec | None:
        trust.witnesses = [
            candidate for candidate in trust.witnesses if trust.is_untried(candidate.spec)
        ]
        if not trust.witnesses or len(trust.agreed) >= MOST_TRIES:
            return None
        spec, n_steps = max(
            trust.witnesses, key=lambda candidate: (_Reach.of(candidate.spec), candidate.n_steps)
        )
        reach = _Reach.of(spec)
        expected = trust.farthest(trust.expected.values())
        if reach < max(expected, trust.farthest(trust.held)):
            return None
        may_get_longer = n_steps < spec.steps and expected == reach
        return None if may_get_longer and len(trust.witnesses) < ENOUGH_ENDED else spec

    def _next_try(self, trust: _Trust) -> list[RunSpec]:
        """Release one held run to become a witness, or all held runs if no tries are left."""
        reach = trust.farthest(trust.held)
        if trust.n_tries >= MOST_TRIES or reach == NOTHING:
            trust.refusal = Verdict(Finding.UNUSABLE)
            self._session.note(NO_WITNESS)
            held = trust.held
            trust.held = []
            return held
        candidates = [s for s in trust.held if trust.is_untried(s) and _Reach.of(s) == reach]
        candidates = [
            spec for spec in candidates if spec.run_key not in self._resumed
        ] or candidates
        # The strongest policy of a sweep is its first or its last. The first and the last run also
        # have different seeds.
        spec = candidates[0] if trust.n_tries == MOST_TRIES - 1 else candidates[-1]
        trust.held.remove(spec)
        trust.expected[spec.run_key] = spec
        self._starting_over.add(spec.run_key)
        trust.n_tries += 1
        # Store the count, so that the followers do not wait indefinitely if a time limit ends each
        # command before its witness finishes.
        trust.write(trust.n_tries)
        return [spec]

    def _trust_of(self, spec: RunSpec) -> _Trust:
        if spec.point not in self._trust_by_point:
            model_hash = content_hash(Project.of(spec.model).code_versions(spec.identity))
            if model_hash not in self._trusts:
                experiment = self._session.experiment()
                experiment_hash = content_hash([model_hash, experiment.name, experiment.created_at])
                folder = VersionStore(self._session.workspace.folder).folder / "resumable"
                self._trusts[model_hash] = _Trust(
                    folder / f"differs-{model_hash}", folder / f"check-{experiment_hash}"
                )
                self._trusts[model_hash].read()
            self._trust_by_point[spec.point] = self._trusts[model_hash]
        return self._trust_by_point[spec.point]


def _policy_key(spec: RunSpec) -> str:
    """Return a string that identifies a run's intervention."""
    section: Any = getattr(spec.resolved().config, INTERVENTION)
    return repr(section)

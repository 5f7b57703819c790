"""Hold back the followers of an experiment until its saved warm-up has passed the check.

A *follower* is a run that starts from the saved warm-up of another run (`sim_core/runs/warm_ups.py`). The
check (`check_warm_up.py`) comes before the first follower, and not after the last. So no wrong result is
ever stored, shown, reused by another command, or delivered to the user's folder.

With `intervention.tax=0,0.01,0.05` and five seeds, this happens:

1. The five leaders start at step 0. They have the tax 0.01, because the first policy of a sweep is often
   the control. Their followers are held back here.
2. The first leader that takes all its steps is the *witness* of the check, which runs beside the other
   leaders. If the model ends its runs earlier, as an epidemic does, the longest of them is taken.
3. If the check confirms the warm-up, the followers start from there. If it finds a difference, they start
   at step 0, with a warning that says why.

If there is no leader, because an earlier experiment has stored the warm-ups, one follower is simulated from
step 0 to be the witness. So is a follower with another policy if the witness's policy has had no effect.
Such a check releases no run, because the same policy may have an effect with another seed or parameter.
After `MOST_TRIES` without a confirmation, all runs start at step 0.

A short warm-up says little about a longer one, in which the model has gathered more state, and a loss may
show only many steps later. So a confirmation covers no run with a later intervention or with more steps.

Runs that would go on from their own checkpoints are held back too, because those are the same kind of copy.
One of them may have to start over to be the witness. If a command has ended before its witness did, the next
one lets them go on. Otherwise a time limit that is shorter than a run would stop all progress.

The verdict is kept in the workspace. A confirmation holds for the experiment, so that resuming it repeats
nothing. A difference holds for this version of the model, whose runs with an intervention then neither take
checkpoints nor resume from them.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.results import Execution
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.metrics.expressions import LENGTH
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.runs.batch import shared_steps
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.tasks.execution.find_warm_ups import WarmUps
from quorumlab.tasks.execution.warm_up_verdict import Finding, Verdict
from quorumlab.tasks.session import Session

MOST_TRIES = 3
"""Each try without a confirmation may take a whole run, while the other followers wait."""
ENOUGH_ENDED = 10
"""If the model ends all runs early, the witness is the longest of so many. Followers wait for those."""
NO_WITNESS = (
    "the warm-up is not shared, because it could not be checked: the runs that were tried showed no "
    "effect of their policy, or did not end"
)
"""A note and no warning, since it costs only time."""


class _Reach(NamedTuple):
    """What a check must cover for a run."""

    step: int
    """The step of its intervention, or 0 if it ends without one."""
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
    """What is known about the saved warm-ups of one version of a model."""

    refusal_file: Path
    record_file: Path
    """Has this experiment's `confirmed`, and how many of its witnesses have not ended."""
    confirmed: list[_Reach] = field(default_factory=list)
    holds_resumed: bool = True
    refusal: Verdict | None = None
    n_tries: int = 0
    agreed: set[str] = field(default_factory=set)
    """The policies whose runs have agreed, without showing an effect."""
    held: list[RunSpec] = field(default_factory=list)
    expected: dict[str, RunSpec] = field(default_factory=dict)
    """The runs that have been let go from step 0 and have not ended, by key."""
    witnesses: list[_Ended] = field(default_factory=list)
    is_checking: bool = False

    def read(self) -> None:
        if self.refusal_file.exists():
            self.refusal = Verdict(
                Finding.DIFFERS, tuple(json.loads(self.refusal_file.read_text()))
            )
        if self.record_file.exists():
            record = json.loads(self.record_file.read_text())
            self.confirmed = [_Reach(*each) for each in record["confirmed"]]
            self.n_tries = record["n_tries"]
            self.holds_resumed = self.n_tries == 0

    def write(self, n_tries: int) -> None:
        record = {"confirmed": self.confirmed, "n_tries": n_tries}
        write_whole(self.record_file, json.dumps(record))

    def is_decided(self, spec: RunSpec) -> bool:
        if self.refusal is not None:
            return True
        reach = _Reach.of(spec)
        return any(each.covers(reach) for each in self.confirmed)

    def is_untried(self, spec: RunSpec) -> bool:
        """Return whether a check with this run could show something new."""
        return not self.is_decided(spec) and not (self.agreed and _policy(spec) in self.agreed)

    def farthest(self, specs: Iterable[RunSpec]) -> _Reach:
        """Return the latest intervention that is still to be tried, with its longest horizon."""
        return max(map(_Reach.of, filter(self.is_untried, specs)), default=NOTHING)


class Followers:
    """Decides which runs may start from a saved warm-up. One object serves all rounds of a command.

    The loop in `tasks/simulate.py` calls all methods except `may_follow`, `starts_over`, `refusal` and
    `learn`, which batches call from their threads.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._trusts: dict[str, _Trust] = {}
        """By the hash of the model's name and version."""
        self._of_points: dict[str, _Trust] = {}
        self._verdicts: list[tuple[RunSpec, Verdict]] = []
        self._warm_ups: WarmUps | None = None
        self._resumed: Collection[str] = ()
        self._starting_over: set[str] = set()
        self._has_groups = False

    def begin_round(self, warm_ups: WarmUps) -> None:
        """Take the stored warm-ups."""
        self._warm_ups = warm_ups
        self._resumed = warm_ups.resumable
        self._of_points = {}
        for trust in self._trusts.values():
            trust.expected.clear()
            trust.witnesses.clear()  # a method may have taken them out of the experiment

    def note_groups(self, groups: Iterable[Sequence[RunSpec]]) -> None:
        """Learn which runs of the round have a warm-up in common."""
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
        """Take some of the held runs away, and return them."""
        removed: list[RunSpec] = []
        for trust in self._trusts.values():
            removed += filter(is_removed, trust.held)
            trust.held = [spec for spec in trust.held if not is_removed(spec)]
        return removed

    def ended(self, done: Mapping[str, Execution], errors: Collection[str]) -> None:
        """Learn how the runs of a batch have ended."""
        for trust in self._trusts.values():
            for key, execution in done.items():
                spec = trust.expected.pop(key, None)
                is_whole = not (execution.resumed_from_step or execution.steps_shared)
                is_whole &= execution.is_over and key not in errors
                if spec is not None and is_whole and trust.is_untried(spec):
                    (row,) = self._session.ledger.runs_of(self._session.name, keys=[key])
                    trust.witnesses.append(_Ended(spec, row.details.get(LENGTH, spec.steps)))

    def released(self, *, is_idle: bool) -> list[RunSpec]:
        """Return the held runs that can go now: after a verdict, or to become a witness.

        Args:
            is_idle: Whether no run is executed or waits for a worker. No witness can come then.
        """
        released = []
        while self._verdicts:
            released += self._act_on(*self._verdicts.pop())
        for trust in self._trusts.values():
            if is_idle and not released:  # other commands have taken the runs that were expected
                trust.expected.clear()
            if trust.held and not trust.is_checking and not self._witness_in(trust):
                expected = trust.farthest(trust.expected.values())
                is_hopeless = is_idle and not released
                if expected < trust.farthest(trust.held) or is_hopeless:
                    released += self._next_try(trust)
        return released

    def witness(self) -> RunSpec | None:
        """Return the run with which a check should begin now, if any. Then call `begin_check`."""
        for trust in self._trusts.values():
            if trust.held and not trust.is_checking and (spec := self._witness_in(trust)):
                return spec
        return None

    def begin_check(self, witness: RunSpec) -> None:
        """Note that a batch checks this witness."""
        trust = self._trust_of(witness)
        trust.witnesses = [each for each in trust.witnesses if each.spec is not witness]
        trust.is_checking = True

    def learn(self, witness: RunSpec, verdict: Verdict) -> None:
        """Take the verdict of a check. `released` acts on it."""
        self._verdicts.append((witness, verdict))

    def may_follow(self, spec: RunSpec) -> bool:
        """Return whether a run may start from a saved warm-up."""
        trust = self._trust_of(spec)
        return trust.refusal is None and trust.is_decided(spec)

    def starts_over(self, spec: RunSpec) -> bool:
        """Return whether a run must ignore its checkpoints, to become a witness. This holds for one start."""
        is_chosen = spec.run_key in self._starting_over
        self._starting_over.discard(spec.run_key)
        return is_chosen

    def refusal(self, spec: RunSpec) -> Verdict | None:
        """Return why no run of this model may start from a saved warm-up, if that has been decided."""
        return self._trust_of(spec).refusal

    def _act_on(self, witness: RunSpec, verdict: Verdict) -> list[RunSpec]:
        trust = self._trust_of(witness)
        trust.is_checking = False
        if verdict.finding is Finding.CONFIRMED:
            trust.confirmed.append(_Reach.of(witness))
            trust.n_tries = 0
            trust.agreed.clear()
        elif verdict.finding is Finding.NO_EFFECT:
            trust.agreed.add(_policy(witness))
            trust.n_tries = max(trust.n_tries, len(trust.agreed))
        elif verdict.finding is not Finding.NO_WARM_UP:
            trust.refusal = verdict
        if verdict.finding is Finding.DIFFERS:
            write_whole(trust.refusal_file, json.dumps(verdict.warnings))
        trust.write(n_tries=0)
        decided = [spec for spec in trust.held if trust.is_decided(spec)]
        trust.held = [spec for spec in trust.held if not trust.is_decided(spec)]
        return decided

    def _witness_in(self, trust: _Trust) -> RunSpec | None:
        trust.witnesses = [each for each in trust.witnesses if trust.is_untried(each.spec)]
        if not trust.witnesses or len(trust.agreed) >= MOST_TRIES:
            return None
        spec, n_steps = max(trust.witnesses, key=lambda each: (_Reach.of(each.spec), each.n_steps))
        reach = _Reach.of(spec)
        expected = trust.farthest(trust.expected.values())
        if reach < max(expected, trust.farthest(trust.held)):
            return None
        may_get_longer = n_steps < spec.steps and expected == reach
        return None if may_get_longer and len(trust.witnesses) < ENOUGH_ENDED else spec

    def _next_try(self, trust: _Trust) -> list[RunSpec]:
        """Return a held run that is to become a witness, or all held runs if the tries are used up."""
        reach = trust.farthest(trust.held)
        if trust.n_tries >= MOST_TRIES or reach == NOTHING:
            trust.refusal = Verdict(Finding.UNUSABLE)
            self._session.note(NO_WITNESS)
            held = trust.held
            trust.held = []
            return held
        fitting = [s for s in trust.held if trust.is_untried(s) and _Reach.of(s) == reach]
        fitting = [spec for spec in fitting if spec.run_key not in self._resumed] or fitting
        # The strongest policy of a sweep is at one of its ends. The two ends also differ in their seeds.
        spec = fitting[0] if trust.n_tries == MOST_TRIES - 1 else fitting[-1]
        trust.held.remove(spec)
        trust.expected[spec.run_key] = spec
        self._starting_over.add(spec.run_key)
        trust.n_tries += 1
        # If a time limit ends each command before its witness, the followers must not wait for ever.
        trust.write(trust.n_tries)
        return [spec]

    def _trust_of(self, spec: RunSpec) -> _Trust:
        if spec.point not in self._of_points:
            model = content_hash(Provenance.of(spec.model).code_versions(spec.identity))
            if model not in self._trusts:
                experiment = self._session.experiment()
                own = content_hash([model, experiment.name, experiment.created_at])
                folder = VersionStore(self._session.workspace.folder).folder / "resumable"
                self._trusts[model] = _Trust(folder / f"differs-{model}", folder / f"check-{own}")
                self._trusts[model].read()
            self._of_points[spec.point] = self._trusts[model]
        return self._of_points[spec.point]


def _policy(spec: RunSpec) -> str:
    """Return what tells a run's intervention from others."""
    section: Any = getattr(spec.resolved().config, INTERVENTION)
    return repr(section)

"""Hold back the followers of an experiment until its saved warm-up has passed the check.

A *follower* is a run that starts from the saved warm-up of another run (`sim_core/runs/warm_ups.py`). The
check (`check_warm_up.py`) comes before the first follower, and not after the last. So no wrong result is
ever stored, shown, reused by another command, or delivered to the user's folder.

With `intervention.tax=0,0.01,0.05` and five seeds, this happens:

1. The five leaders start at step 0. They have the tax 0.01, because the first policy of a sweep is often
   the control. Their followers are held back here.
2. The first leader that ends is the *witness* of the check, which runs beside the other leaders.
3. If the check confirms the warm-up, the followers start from there. If it finds a difference, they start
   at step 0, with a warning that says why.

If there is no leader, because an earlier experiment has stored the warm-ups, one follower is simulated from
step 0 to be the witness. So is a follower with another policy if the witness's policy has had no effect.
Only the runs with a policy that was checked may then follow. After `MOST_TRIES` without a confirmation,
the others start at step 0.

A short warm-up says little about a longer one, in which the model has gathered more state. So the witness
is a run with the latest intervention, and a confirmation covers no run with a later one.

The verdict is kept in the workspace. A confirmation holds for the experiment, so that resuming it repeats
nothing. A difference holds for this version of the model, whose runs with an intervention then neither take
checkpoints nor resume from them.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from quorumlab.sim_core.analysis.results import Execution
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.runs.batch import shared_steps
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.tasks.execution.find_warm_ups import WarmUps
from quorumlab.tasks.execution.warm_up_verdict import UNCHECKED, Finding, Verdict
from quorumlab.tasks.session import Session

MOST_TRIES = 3
"""Each try without a confirmation may take a whole run, while the other followers wait."""
NO_WITNESS = replace(
    UNCHECKED,
    subjects=("the runs that were tried showed no effect of their policy, or did not end",),
)


@dataclass
class _Trust:
    """What is known about the saved warm-ups of one version of a model."""

    refusal_file: Path
    record_file: Path
    """Has this experiment's `confirmed_step`, and how many of its witnesses have not ended."""
    confirmed_step: int = -1
    """The step of the latest intervention that a check has confirmed."""
    refusal: Verdict | None = None
    n_tries: int = 0
    agreed: set[str] = field(default_factory=set)
    """The policies whose runs have agreed, without showing an effect."""
    held: list[RunSpec] = field(default_factory=list)
    expected: dict[str, RunSpec] = field(default_factory=dict)
    """The runs that have been let go from step 0 and have not ended, by key."""
    witnesses: list[RunSpec] = field(default_factory=list)
    is_checking: bool = False

    def read(self) -> None:
        if self.refusal_file.exists():
            self.refusal = Verdict(
                Finding.DIFFERS, tuple(json.loads(self.refusal_file.read_text()))
            )
        if self.record_file.exists():
            record = json.loads(self.record_file.read_text())
            self.confirmed_step = record["confirmed_step"]
            self.n_tries = record["n_tries"]

    def write(self, n_tries: int) -> None:
        record = {"confirmed_step": self.confirmed_step, "n_tries": n_tries}
        write_whole(self.record_file, json.dumps(record))

    def is_decided(self, spec: RunSpec) -> bool:
        if self.refusal is not None or _step(spec) <= self.confirmed_step:
            return True
        return bool(self.agreed) and _policy(spec) in self.agreed

    def latest_step(self, specs: Iterable[RunSpec]) -> int:
        """Return the step of the latest intervention that still needs a check, or -1."""
        return max((_step(spec) for spec in specs if not self.is_decided(spec)), default=-1)


class Followers:
    """Decides which runs may start from a saved warm-up. One object serves all rounds of a command.

    The loop in `tasks/simulate.py` calls all methods except `may_follow`, `refusal` and `learn`, which
    batches call from their threads.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._trusts: dict[str, _Trust] = {}
        """By the hash of the model's name and version."""
        self._of_points: dict[str, _Trust] = {}
        self._verdicts: list[tuple[RunSpec, Verdict]] = []
        self._warm_ups: WarmUps | None = None
        self._resumed: Collection[str] = ()

    def begin_round(self, warm_ups: WarmUps, resumed: Collection[str]) -> None:
        """Take the stored warm-ups, and the keys of the runs that go on from their own checkpoints."""
        self._warm_ups = warm_ups
        self._resumed = resumed
        self._of_points = {}
        for trust in self._trusts.values():
            trust.expected.clear()
            trust.witnesses.clear()  # a method may have taken them out of the experiment

    def admit(self, specs: Iterable[RunSpec]) -> list[RunSpec]:
        """Return the runs that may go to a worker now, and hold back the others."""
        admitted = []
        for spec in specs:
            trust = self._trust_of(spec)
            key = spec.run_key
            if key in trust.expected or key in self._resumed or trust.is_decided(spec):
                admitted.append(spec)
            elif self._warm_ups is not None and self._warm_ups.has_one_for(spec):
                trust.held.append(spec)
            else:
                trust.expected[key] = spec
                admitted.append(spec)
        return admitted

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
                if spec is not None and is_whole and execution.is_over and key not in errors:
                    trust.witnesses.append(spec)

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
                expected = trust.latest_step(trust.expected.values())
                if expected < trust.latest_step(trust.held):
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
        trust.witnesses.remove(witness)
        trust.is_checking = True

    def learn(self, witness: RunSpec, verdict: Verdict) -> None:
        """Take the verdict of a check. `released` acts on it."""
        self._verdicts.append((witness, verdict))

    def may_follow(self, spec: RunSpec) -> bool:
        """Return whether a run may start from a saved warm-up."""
        trust = self._trust_of(spec)
        return trust.refusal is None and trust.is_decided(spec)

    def refusal(self, spec: RunSpec) -> Verdict | None:
        """Return why no run of this model may start from a saved warm-up, if that has been decided."""
        return self._trust_of(spec).refusal

    def _act_on(self, witness: RunSpec, verdict: Verdict) -> list[RunSpec]:
        trust = self._trust_of(witness)
        trust.is_checking = False
        if verdict.finding is Finding.CONFIRMED:
            trust.confirmed_step = max(trust.confirmed_step, _step(witness))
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
        trust.witnesses = [spec for spec in trust.witnesses if not trust.is_decided(spec)]
        if not trust.witnesses or len(trust.agreed) >= MOST_TRIES:
            return None
        witness = max(trust.witnesses, key=_step)
        needed = trust.latest_step([*trust.held, *trust.expected.values()])
        return witness if _step(witness) >= needed else None

    def _next_try(self, trust: _Trust) -> list[RunSpec]:
        """Return a held run that is to become a witness, or all held runs if the tries are used up."""
        if trust.n_tries >= MOST_TRIES:
            trust.refusal = Verdict(Finding.UNUSABLE, (NO_WITNESS.to_json(),))
            held = trust.held
            trust.held = []
            return held
        # The strongest policy of a sweep is at one of its ends. The two ends also differ in their seeds.
        step = trust.latest_step(trust.held)
        latest = [spec for spec in trust.held if _step(spec) == step]
        spec = latest[0] if trust.n_tries == MOST_TRIES - 1 else latest[-1]
        trust.held.remove(spec)
        trust.expected[spec.run_key] = spec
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


def _step(spec: RunSpec) -> int:
    """Return the step of a run's intervention, or 0 if the run ends without one."""
    step = shared_steps(spec.resolved())
    return step if step < spec.steps else 0


def _policy(spec: RunSpec) -> str:
    """Return what tells a run's intervention from others."""
    section: Any = getattr(spec.resolved().config, INTERVENTION)
    return repr(section)

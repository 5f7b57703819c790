"""Remember what each experiment has said, and check both invariants after each command."""

import re
from collections import Counter
from dataclasses import dataclass, replace

from tests.support.command_oracle.answers import mistakes, model_fails
from tests.support.command_oracle.readings import Reading, changes, differences, read
from tests.support.command_oracle.studies import TOO_SHORT, Study
from tests.support.command_oracle.terminal import KILLED

REFUSED = 2


class Violation(AssertionError):
    """A broken promise, and the details."""


def expect_none(promise, found):
    """Raise a `Violation` if anything is found."""
    if found := list(found):
        raise Violation(promise, found)


def expect_code(done, *codes):
    """Raise a `Violation` unless a command has ended with one of these exit codes."""
    if done.code not in codes:
        raise Violation(
            f"exit code {done.code}, not {codes[0]}", (done.err or done.out).splitlines()
        )


@dataclass(frozen=True)
class Experiment:
    """What is known of a name in the workspace."""

    study: Study
    reading: Reading | None
    """None if its command was killed."""
    before_kill: Experiment | None = None
    failed_extension: Study | None = None
    """What was last asked for, if that has failed and left the result of `study`."""

    last_finished: Experiment | None = None
    """What it was before it failed. A later extension that fails may fall back to that."""

    @property
    def is_whole(self):
        return self.reading is not None and self.reading.is_whole


class Judge:
    """The experiments of one workspace."""

    def __init__(self):
        self.experiments = {}
        """The sweeps, by name."""
        self.watched = {}
        """The searches, calibrations and scenarios. Their own rules judge their answers."""
        self.set_aside = {}
        """The readings of failed extensions and of replaced experiments, which have got new names."""
        self.seen = Counter()
        """The situations that have occurred, to show what the sequences cover."""

    @property
    def known(self):
        """The experiments of all kinds, by name."""
        return self.experiments | self.watched

    def watch(self, study):
        """Check that only this study has changed. Remember its reading, and return it."""
        self.check_unchanged([study.name])
        self.watched[study.name] = Experiment(study, reading := read(study.name))
        return reading

    def forget(self, name):
        """Check that nothing but a deleted experiment has changed."""
        del (self.watched if name in self.watched else self.experiments)[name]
        self.check_unchanged()

    def check_unchanged(self, but=()):
        """Check invariant 1 for all experiments `but` those that the command has named."""
        found = (
            f"{name}: {change}"
            for name, known in self.known.items()
            if name not in but and known.reading is not None
            for change in changes(known.reading, read(name))
        )
        expect_none("an experiment has changed", found)

    def check(self, *ended):
        """Check both invariants after one or two commands, each given as its request and its end."""
        self.seen["fresh"] += any(request.is_fresh for request, _ in ended)
        self.check_unchanged([request.study.name for request, _ in ended])
        self.experiments |= {each.study.name: self._after(each, done) for each, done in ended}
        readings = filter(None, (each.reading for each in self.known.values()))
        keys = [run["run_id"] for reading in readings for run in reading.runs.values()]
        self.seen["shared runs"] += len(set(keys)) < len(keys)

    def _after(self, request, done):
        """Check invariant 2, and return what is now known of the experiment."""
        study, known = request.study, self.experiments.get(request.study.name)
        earlier = known and (known if known.reading else known.before_kill)
        if done.code == KILLED:
            self.seen["killed"] += 1
            return Experiment(study, None, before_kill=earlier)
        expect_code(done, 0, 1)
        for name in re.findall(r"extension is kept as (\S+),", done.err):
            self.set_aside[name] = read(name)
            expect_none("a wrong answer", mistakes(replace(study, name=name), self.set_aside[name]))
        if self._has_started_over(request, done, known):
            self.seen["started over"] += 1
            known = None
            earlier = None
        reading = read(study.name)
        if earlier and _has_fallen_back(earlier, request, done, reading):
            self.seen["failed extension"] += 1
            return replace(earlier, reading=reading, failed_extension=study)
        finished = earlier and (
            earlier if earlier.reading.state == "finished" else earlier.last_finished
        )
        if finished and _has_fallen_back(finished, request, done, reading):
            return Experiment(finished.study, reading, failed_extension=study)
        found = mistakes(study, reading, self._stored(study))
        expect_none("a wrong answer", (f"{study.name}: {text}" for text in found))
        expect_code(done, int(reading.state != "finished"))
        if request.is_fresh:
            expect_none("fresh=true has reused a run", self._reused_noise(study, reading))
        elif known and known.is_whole and study.asks_the_same_as(known.study):
            expect_none("a repeat has changed results", _changed_results(known, study, reading))
        self.seen.update({f"{run['state']} runs" for run in reading.runs.values()})
        return Experiment(study, reading, last_finished=finished)

    def _has_started_over(self, request, done, known):
        """Return whether an old experiment has got a dated name, and check that it is whole there."""
        dated = re.search(r"earlier\s+results\s+are\s+kept\s+as\s+(\S+)", done.out + done.err)
        is_finished = known and known.reading and known.reading.state == "finished"
        if dated is None:
            if is_finished and not _adds_to(known.study, request.study):
                expect_none("the old experiment is not kept", _lost_runs(known, request.study.name))
            return False
        self.set_aside[dated[1]] = kept = read(dated[1])
        if known and known.reading:
            expect_none(
                "the kept experiment has changed", differences(known.reading.runs, kept.runs)
            )
        return True

    def _stored(self, study):
        """Return the runs of a study that it is certain to find in the workspace."""
        if self.seen["fresh"] or self.seen["edited"] or study.project.noisy_sizes:
            return set()
        return {
            key
            for each in self.experiments.values()
            if each.reading and (each.study.steps, each.study.detail) == (study.steps, study.detail)
            for key in each.reading.results
        }

    def _reused_noise(self, study, reading):
        readings = filter(None, (each.reading for each in self.experiments.values()))
        earlier = {run.get("x") for each in readings for run in each.results.values()}
        for key, run in reading.results.items():
            if study.runs[key] in study.project.noisy_sizes and run["x"] in earlier:
                yield f"runs {key} x is {run['x']} again"


def _adds_to(earlier, study):
    """Return whether a study has all runs of an earlier one, at least as long."""
    has_runs = earlier.runs.keys() <= study.runs.keys() and earlier.steps <= study.steps
    return has_runs and earlier.project == study.project


def _lost_runs(known, name):
    """Return the runs of an experiment that its name does not lead to any more."""
    present = {run["run_id"] for run in read(name).runs.values()}
    return [key for key, run in known.reading.runs.items() if run["run_id"] not in present]


def _has_fallen_back(earlier, request, done, reading):
    """Return whether an extension has failed and left the earlier result.

    It must do so if a finished experiment gets more steps, at which its model fails. After a failure
    of another kind, the experiment may show either the earlier runs or the new ones.
    """
    study = request.study
    if study.asks_the_same_as(earlier.study) and not request.is_fresh:
        return False
    lost = list(differences(earlier.reading.runs, reading.runs, "runs"))
    is_longer = replace(study, steps=earlier.study.steps) == earlier.study
    if is_longer and earlier.reading.state == "finished" and model_fails(study):
        expect_code(done, 1)
        expect_none("a failed extension has changed the earlier result", lost)
    may_fail = model_fails(study) or study.max_seconds == TOO_SHORT or study.max_value is not None
    return may_fail and done.code == 1 and not lost


def _changed_results(known, study, reading):
    """Yield what a command has changed although it had nothing to simulate."""
    for key, run in known.reading.runs.items():
        now = reading.runs[key]
        expected = dict(run)
        if study.max_value != known.study.max_value:
            # Another check keeps other runs, from which outcomes such as `max(x)` are chosen again.
            chosen = (name for name in run.keys() ^ now.keys() if "(" in name)
            expected |= {name: now.get(name) for name in ("state", "error", *chosen)}
        yield from differences(expected, now, f"runs {key}")

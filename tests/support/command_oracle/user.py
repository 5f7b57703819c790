"""A user who makes random choices, most of which lead to experiments that share runs."""

from dataclasses import replace
from itertools import count

from hypothesis import strategies as st

from tests.support.command_oracle.answers import checked_values
from tests.support.command_oracle.judge import Judge, expect_code
from tests.support.command_oracle.projects import NOISE, SIZES, Project
from tests.support.command_oracle.studies import (
    DETAILS,
    LONG_ENOUGH,
    MAX_REPLICATES,
    STEPS,
    TOO_SHORT,
    Study,
)
from tests.support.command_oracle.terminal import KILLED, Terminal

POINTS = ((1,), (1, 2), (1, 2), (1, 3), (2, 1), (2, 3), SIZES)
NAMES = "abcdefghijklmnopqrstuvwxyz"


class User:
    """The state of one sequence. An option that is listed twice is chosen twice as often."""

    def __init__(self):
        self.terminal, self.judge = Terminal(), Judge()
        self.draw = self.project = self._first = None

    def choose(self, options):
        options = list(options)
        return options[self.draw(st.integers(0, len(options) - 1))]

    def one_in(self, n):
        return self.choose(range(n)) == n - 1

    def begin(self, draw):
        """Write a project, and choose the study from which the others derive."""
        self.draw = draw
        project = Project(self.choose(["network"] * 2 + ["jump"] + ["Walk"] * 5))
        options = [] if self.one_in(6) else ["output.tables=false", "monitoring.enabled=false"]
        if project.has_steps and self.one_in(2):
            options.append("checkpoint.every=2")
        if not project.is_built_in:
            # The check of the seed repeats a run of the last point, so it mostly misses size 1.
            project = replace(project, noisy_sizes=self.choose([(), (), (), (), (1,), (1,), SIZES]))
            if self.one_in(3):
                failing = self.choose([(2,), SIZES]) if project.has_steps else (3,)
                last = self.choose([4, 6, 6]) if project.has_steps else 0
                project = replace(project, failing_sizes=failing, last_good_step=last)
            if self.one_in(2):
                options.append("check_seed=false")
        self.save(project)
        steps = self.choose(STEPS[:2]) if project.has_steps else 1
        sizes, replicates = self.choose(POINTS), self.choose([1, 1, 2])
        self._first = Study("", project, sizes, replicates, steps, options=tuple(options))

    def begin_with_walk(self, draw):
        """Like `begin`, with a walk that is repeatable and never fails."""
        self.draw = draw
        self.save(Project("Walk"))
        options = ("checkpoint.every=2",) * self.one_in(2)
        self._first = Study("", self.project, self.choose(POINTS), 1, STEPS[0], options=options)

    def save(self, project):
        self.project = project
        self.terminal.write(project.files())

    def submit(self, request, kill=None):
        """Execute a command, check the invariants, and return how it has ended."""
        if request.arguments[0] == "run":
            self.terminal.write(request.study.files())
        done = self.terminal.call(request.arguments, kill)
        self.judge.check((request, done))
        return done

    def enter(self, study, *overrides, kill=None):
        """Execute the command of a study with its own files. The caller judges how it has ended."""
        self.save(study.project)
        self.terminal.write(study.files())
        return self.terminal.call([*study.command(), *overrides], kill)

    def interrupt(self, study, kill):
        """Like `enter`, but kill the command, and then repeat or resume it."""
        done = self.enter(study, kill=kill)
        if done.code != KILLED:
            return done
        self.judge.seen[f"killed {type(study).__name__.lower()}"] += 1
        return self.enter(study) if self.one_in(2) else self.terminal.call(["resume", study.name])

    def delete(self, name):
        expect_code(self.terminal.call(["clean", name, "--yes"]), 0)
        self.judge.forget(name)

    def free_name(self, stem):
        return next(f"{stem}{n}" for n in count(1) if f"{stem}{n}" not in self.judge.known)

    def new_study(self, like=None):
        """Return the runs of an earlier study under a free name, with today's files."""
        known = self.judge.experiments
        like = like or self.choose([each.study for each in known.values()] or [self._first])
        name = next(name for name in NAMES if name not in known and name != like.name)
        return replace(like, name=name, project=self.project, max_value=None, max_seconds=None)

    def resized(self, study):
        """Return a study with other points, replicates or steps."""
        options = {"sizes": POINTS, "replicates": range(1, MAX_REPLICATES + 1), "steps": STEPS}
        field = self.choose(
            ["sizes", "sizes", "replicates"] + ["steps"] * 4 * self.project.has_steps
        )
        value = self.choose(each for each in options[field] if each != getattr(study, field))
        return replace(study, **{field: value})

    def varied(self, study):
        """Return a study with another size, another expectation, detail or limit, or both."""
        details = ["detail"] * (5 if self.project.is_built_in else 1)
        change = self.choose(["size"] * 5 + ["expectation"] * 2 + ["limit"] * 2 + details)
        if change == "size" or self.one_in(2):
            study = self.resized(study)
        if change == "detail":
            return replace(study, detail=self.choose(d for d in DETAILS if d != study.detail))
        if change == "limit":
            return replace(study, max_seconds=self.choose([TOO_SHORT] * 3 + [LONG_ENOUGH]))
        if change == "expectation":
            bound = self.choose(checked_values(study)) + self.choose([-2, -2, 2]) * NOISE
            return replace(study, max_value=round(bound, 4) if study.max_value is None else None)
        return study

    def growth(self, study):
        """Return more steps or more replicates for a study, as far as there is room."""
        longer = [{"steps": n} for n in STEPS if n > study.steps and self.project.has_steps]
        return self.choose([*longer, {"replicates": min(study.replicates + 1, MAX_REPLICATES)}])

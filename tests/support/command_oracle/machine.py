"""The state machine of Hypothesis, and the one sequence that it draws for a seed."""

import random
import signal
import traceback
from contextlib import contextmanager
from typing import NamedTuple

from hypothesis import Verbosity, settings, stateful
from hypothesis import strategies as st

from tests.support.command_oracle import rules
from tests.support.command_oracle.calibration import rules as calibration
from tests.support.command_oracle.judge import Violation
from tests.support.command_oracle.search import rules as search
from tests.support.command_oracle.terminal import empty_folder
from tests.support.command_oracle.user import User

MAX_SECONDS = 180
MAX_DETAILS = 12
STARTS = {"sweep": rules.start, "search": search.start, "calibration": calibration.start}
KINDS = ("sweep",) * 12 + ("search", "calibration", "search") + ("sweep", "sweep", "search") * 5
"""The kind of study for the seeds from 1 on, in a cycle. Calibrations are slow, so they are rare."""


class Commands(stateful.RuleBasedStateMachine):
    """Hypothesis cannot give its rules weights, so its one rule chooses among ours."""

    def __init__(self, user, kind):
        super().__init__()
        self.user, self.kind = user, kind

    @stateful.initialize(data=st.data())
    def start(self, data):
        if self.kind == "sweep":
            self.user.begin(data.draw)
        else:
            self.user.begin_with_walk(data.draw)
            rules.start(self.user)  # so that the rules for sweeps apply too
        STARTS[self.kind](self.user)

    @stateful.rule()
    def act(self):
        user, known = self.user, self.user.judge.known.values()
        possible = [rule for rule in rules.RULES if any(map(rule.fits, known))]
        rule = user.choose(rule for rule in possible for _ in range(rule.weight))
        user.judge.seen[rule.act.__name__] += 1
        rule.act(user, user.choose(filter(rule.fits, known)))


class Verdict(NamedTuple):
    """How a sequence has ended."""

    seed: int
    problem: str | None
    details: list[str]
    transcript: list[str]
    n_commands: int
    seen: list[str]

    def __str__(self):
        lines = [f"seed {self.seed}: {self.problem or 'passed'}", *self.transcript]
        return "\n".join([*lines, *(f"# ! {line}" for line in self.details), ""])


class Hung(BaseException):
    """It is no `Exception`, so that the command does not catch it."""


def try_sequence(seed, length, kind=None):
    """Return the verdict on a seed's sequence of `length` rules."""
    kind = kind or KINDS[(seed - 1) % len(KINDS)]
    user, problem, details = User(), None, []
    options = settings(
        stateful_step_count=length, deadline=None, database=None, verbosity=Verbosity.quiet
    )
    test = stateful.get_state_machine_test(lambda: Commands(user, kind), settings=options)
    with empty_folder():
        try:
            with _time_limit():
                # With bytes as its source, Hypothesis draws exactly one example.
                used = test.hypothesis.fuzz_one_input(random.Random(seed).randbytes(4_096))
                assert used is not None, "Hypothesis has discarded the sequence"
                rules.finish(user)
        except Violation as violation:
            problem, found = violation.args
            details = found[:MAX_DETAILS] + ["and more"] * (len(found) > MAX_DETAILS)
        except (Exception, Hung) as error:  # noqa: BLE001 - the other seeds are still to be tried
            problem, details = type(error).__name__, traceback.format_exc().splitlines()
    terminal, seen = user.terminal, list(+user.judge.seen)
    return Verdict(seed, problem, details, terminal.transcript, terminal.n_commands, seen)


@contextmanager
def _time_limit():
    def stop(*_):
        raise Hung(f"the sequence has taken {MAX_SECONDS} s")

    signal.signal(signal.SIGALRM, stop)
    signal.alarm(MAX_SECONDS)
    try:
        yield
    finally:
        signal.alarm(0)

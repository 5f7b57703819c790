"""What a user may do with a search, and what must follow."""

import re
from dataclasses import replace

from tests.support.command_oracle.judge import expect_code, expect_none
from tests.support.command_oracle.projects import TARGET
from tests.support.command_oracle.readings import differences, names
from tests.support.command_oracle.rules import AFTER_RUNS, rule
from tests.support.command_oracle.search import answers
from tests.support.command_oracle.search.studies import BATCH, LISTED, N_LISTED, RANGE, Search
from tests.support.command_oracle.studies import STEPS
from tests.support.command_oracle.terminal import Kill

KILLS = (*(Kill(at, n) for at in ("step", "commit.after") for n in (1, 2, 4, 10)), *AFTER_RUNS)


def is_named(known):
    return known.study.is_named


def can_grow(known):
    return is_named(known) and (known.study.sizes == RANGE or known.study.trials < N_LISTED)


def start(user):
    """Run the first search. With listed sizes, it shares runs with the user's sweeps."""
    # Only a long search gets past the sampler's random trials.
    sizes, trials = user.choose([(LISTED, 4)] * 3 + [(LISTED, N_LISTED), (RANGE, 4), (RANGE, 14)])
    search = Search(
        user.free_name("search"),
        user.project,
        user.new_study().steps,
        sizes,
        trials,
        replicates=user.choose([1, 2]),
        confirm=user.choose([0, 2]),
        metric=user.choose(["cost", "cost", "gap"]),
        start=user.choose([None, 3]),
    )
    search = _changed(user, search, "min_gap") if user.one_in(4) else search
    _check(user, search, user.enter(search))


@rule(10, is_named, Search)
def search_again(user, known):
    search = known.study
    done = user.enter(search) if user.one_in(2) else user.terminal.call(["resume", search.name])
    found = differences(known.reading.search, _check(user, search, done).search)
    expect_none("a repeat has changed a search", found)


@rule(15, can_grow, Search)
def add_trials(user, known):
    search = replace(known.study, trials=known.study.trials + BATCH)
    done = user.interrupt(search, user.choose(KILLS)) if user.one_in(3) else user.enter(search)
    earlier, now = answers.trials_of(known.reading), answers.trials_of(_check(user, search, done))
    expect_none("earlier trials have changed", differences(now | earlier, now))


@rule(15, is_named, Search)
def kill_search(user, known):
    search = _changed(user, known.study, user.choose(["target", "min_gap", "steps"]))
    search = replace(search, name=user.free_name("search"))
    _check(user, search, user.interrupt(search, user.choose(KILLS)))


@rule(30, is_named, Search)
def change_search(user, known):
    field = user.choose(["metric", "replicates", *_goal_fields(known.study) * 2])
    _start_over(user, known, _changed(user, known.study, field))


@rule(15, is_named, Search)
def change_search_checks(user, known):
    old, new = known.study, _changed(user, known.study, "min_gap")
    if all(old.passes(run) == new.passes(run) for run in known.reading.runs.values()):
        user.judge.seen["harmless checks"] += 1
        _check(user, new, user.enter(new))
    else:
        _start_over(user, known, new)


@rule(10, is_named, Search)
def lengthen_search(user, known):
    _start_over(user, known, replace(known.study, steps=known.study.steps + 2))


@rule(10, is_named, Search)
def search_without_name(user, known):
    first = replace(known.study, is_named=False)
    second = _changed(user, first, user.choose(["min_gap", *_goal_fields(first)]))
    used = set()
    for search in (first, second):
        done = user.enter(search)
        expect_code(done, 0, 1)
        name = re.search(r"^(?:results|report) +\S*experiments/([^/\s]+)", done.out, re.MULTILINE)[
            1
        ]
        expect_none("two unnamed searches are one experiment", used & {name})
        used.add(name)
        _check(user, replace(search, name=name), done)


@rule(5, is_named, Search)
def delete_search(user, known):
    """A search under the name of a deleted one inherits nothing."""
    user.delete(known.study.name)
    search = _changed(user, known.study, "target")
    _check(user, search, user.enter(search))


def _goal_fields(search):
    return ["target"] + ["weight"] * (search.metric == "cost")


def _changed(user, search, field):
    gaps = [answers.by_hand(search, search.target, n)["gap"] for n in range(2)]
    options = {
        "target": (1, TARGET, 4),
        "weight": (0.25, 2),
        "metric": ("gap", "cost", "x"),
        "replicates": (1, 2),
        "steps": STEPS,
        # At the target, these quarantine no run, one of the first two runs, and all runs.
        "min_gap": (None, -1, round(sum(gaps) / 2, 6), 0.9),
    }
    value = user.choose(each for each in options[field] if each != getattr(search, field))
    return replace(search, **{field: value})


def _start_over(user, known, search):
    before = names()
    _check(user, search, user.enter(search))
    dated = [name for name in names() - before if re.match(rf"{search.name}-\d{{4}}-", name)]
    expect_none("the old search is not kept", differences(1, len(dated), "the number of copies"))
    kept = user.judge.watch(replace(known.study, name=dated[0], is_named=False))
    old, new = ([each.runs, each.search.get("trials")] for each in (known.reading, kept))
    expect_none("the kept search has changed", differences(old, new))


def _check(user, search, done):
    """Check both invariants after a search has run, and return its reading."""
    expect_code(done, 0, 1)
    reading = user.judge.watch(search)
    expect_none("a search has wrong values", answers.wrong_values(search, reading))
    expect_none("a search has the wrong winner", answers.wrong_winner(search, reading))
    expect_none("a search has other trials than alone", answers.other_trials(search, reading))
    has_quarantined = not all(map(search.passes, reading.runs.values()))
    user.judge.seen["quarantined trials"] += has_quarantined
    expect_code(done, int(has_quarantined))
    return reading

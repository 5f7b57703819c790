"""What a user may do next. Each rule executes a command or two, and has them judged."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from tests.support.command_oracle.judge import expect_code, expect_none
from tests.support.command_oracle.projects import EDIT
from tests.support.command_oracle.readings import read
from tests.support.command_oracle.studies import LONG_ENOUGH, TOO_SHORT, Study, resume, run
from tests.support.command_oracle.terminal import KILLED, Kill

DURING_RUNS = (
    *(Kill("step", nth) for nth in (1, 2, 4)),
    *(Kill(f"commit.{part}", nth) for part in ("rows", "after", "after") for nth in (1, 1, 2)),
)
AFTER_RUNS = (Kill("validate.begin", 1), Kill("validate.end", 1), Kill("write.begin", 1))


class Rule(NamedTuple):
    """An action on an experiment that `fits`. Its chance is proportional to its weight."""

    act: Callable
    weight: int
    fits: Callable


RULES = []


def rule(weight, fits=lambda _: True, kind=Study):
    """Add a function of the user and an existing experiment of one kind to the rules."""

    def add(act):
        RULES.append(Rule(act, weight, lambda known: isinstance(known.study, kind) and fits(known)))
        return act

    return add


def has_own_model(known):
    return not known.study.project.is_built_in


def has_clear_settings(known):
    """After a failed extension, an experiment has two sets of settings."""
    return known.failed_extension is None


def has_ended(known):
    return known.reading is not None and has_clear_settings(known)


def was_killed(known):
    return known.reading is None


def can_go_back(known):
    failed = known.failed_extension
    return known.is_whole and failed and replace(failed, steps=known.study.steps) == known.study


def start(user):
    """Run the first experiment of a workspace, or the first two."""
    study = user.new_study()
    if user.one_in(16):
        _with_another(user, run(study))
    else:
        user.submit(run(user.varied(study) if user.one_in(6) else study))


@rule(12)
def run_another(user, known):
    study = user.new_study(known.study)
    user.submit(run(study if user.one_in(8) else user.varied(study)))


@rule(3, has_clear_settings)
def run_again(user, known):
    user.submit(run(replace(known.study, project=user.project)))


@rule(3, has_ended)
def change_settings(user, known):
    user.submit(run(user.varied(replace(known.study, project=user.project))))


@rule(3, lambda known: has_own_model(known) and has_ended(known))
def run_fresh(user, known):
    same = replace(known.study, project=user.project)
    user.submit(run(same if user.one_in(6) else user.new_study(same), "fresh=true"))
    if user.one_in(3) and has_clear_settings(known := user.judge.experiments[same.name]):
        run_again(user, known)


@rule(5, has_own_model)
def edit_and_run(user, known):
    """Edit the code or a data file. A second edit of the same file undoes the first."""
    field = user.choose(["drift", "large"] + ["late"] * 2 * user.project.has_steps)
    user.save(replace(user.project, **{field: 0 if getattr(user.project, field) else EDIT}))
    user.judge.seen["edited"] += 1
    run_another(user, known)


@rule(6, has_ended)
def extend(user, known):
    user.submit(resume(known.study, **user.growth(known.study)))


@rule(16, can_go_back)
def go_back(user, known):
    user.submit(resume(known.study, steps=known.study.steps))


@rule(2, has_ended)
def resume_ended(user, known):
    limit = user.choose([{}, {}, {"max_seconds": TOO_SHORT}, {"max_seconds": LONG_ENOUGH}])
    user.submit(resume(known.study, **limit))


@rule(8, was_killed)
def resume_killed(user, known):
    user.submit(resume(known.study))


@rule(2)
def kill_run(user, known):
    kills = [*DURING_RUNS, *AFTER_RUNS]
    if not user.project.has_steps:
        kills += [Kill("write.exchange", 1)]
    if "checkpoint.every=2" in known.study.options:
        kills += [Kill("checkpoint.write", 1), Kill("checkpoint.rename", 1)]
    user.submit(run(user.varied(user.new_study(known.study))), user.choose(kills))


@rule(2, has_ended)
def kill_extension(user, known):
    done = user.submit(resume(known.study, **user.growth(known.study)), user.choose(DURING_RUNS))
    if done.code == KILLED:
        assert read(known.study.name).state != "finished", "a killed extension counts as finished"


@rule(2, has_ended)
def run_two_at_once(user, known):
    if user.one_in(3):
        _with_another(user, resume(known.study, **user.growth(known.study)))
    else:
        _with_another(user, run(user.resized(user.new_study(known.study))))


def _with_another(user, first):
    study = user.new_study(first.study)
    second = run(study if user.one_in(3) else user.varied(study))
    user.terminal.write(second.study.files())
    ends = user.terminal.call_both(
        first.arguments,
        second.arguments,
        is_staggered=not user.one_in(3),
        kill=Kill("step", user.choose([1, 4])) if user.one_in(4) else None,
    )
    user.judge.check(*zip((first, second), ends, strict=True))


@rule(4, lambda known: known.reading and known.reading.results)
def replay(user, known):
    key, stored = user.choose(known.reading.results.items())
    done = user.terminal.call(["replay", stored["run_id"][:12]])
    user.judge.check_unchanged()
    if known.study.runs[key] in user.project.noisy_sizes:
        expect_code(done, 1)
    elif all(each.is_whole and has_ended(each) for each in user.judge.experiments.values()):
        expect_code(done, 0)
    else:  # the key may also name a longer run that has no result
        expect_code(done, 0, 1)


@rule(3)
def clean(user, _):
    expect_code(user.terminal.call(["clean"]), 0)
    user.judge.check_unchanged()


@rule(3)
def delete(user, known):
    if len(user.judge.experiments) == 1:  # another one has to survive it
        run_another(user, known)
    user.delete(known.study.name)


def finish(user):
    """Complete what was killed, and verify the ledger. Only the user's expectations may be unmet."""
    for known in list(filter(was_killed, user.judge.experiments.values())):
        resume_killed(user, known)
    done = user.terminal.call(["verify"])
    readings = [each.reading for each in user.judge.known.values()]
    runs = (
        run for each in (*readings, *user.judge.set_aside.values()) for run in each.runs.values()
    )
    unmet = tuple(
        f"broken: run {run['run_id'][:12]}: expect_column"
        for run in runs
        if run["state"] == "quarantined"
    )
    broken = [line for line in done.out.splitlines() if line.startswith("broken:")]
    expect_none("verify finds damage", (line for line in broken if not line.startswith(unmet)))
    expect_code(done, int(bool(broken)))

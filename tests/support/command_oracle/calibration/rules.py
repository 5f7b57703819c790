"""What a user may do with a calibration, and what must follow."""

from dataclasses import replace

from tests.support.command_oracle.calibration import answers
from tests.support.command_oracle.calibration.studies import HIGH, Calibration, Scenarios
from tests.support.command_oracle.judge import REFUSED, expect_code, expect_none
from tests.support.command_oracle.readings import differences
from tests.support.command_oracle.rules import AFTER_RUNS, rule
from tests.support.command_oracle.terminal import Kill

KILLS = (*(Kill("step", nth) for nth in (5, 30, 190)), Kill("commit.after", 2), *AFTER_RUNS)
MORE_RUNS = 50


def start(user):
    """Run the first calibration, and scenarios from it. In half of the cases it misses the data."""
    fit = Calibration(user.free_name("fit"), user.project, user.choose([3, 5 * HIGH]))
    if user.one_in(4):
        _fail_and_recover(user, fit)
    else:
        _calibrate(user, fit)
    draw_scenarios(user, user.judge.watched[fit.name])


@rule(30, kind=Calibration)
def calibrate_again(user, known):
    fit = known.study
    if user.one_in(2):
        _check(user, fit, user.terminal.call(["resume", fit.name]))
    else:
        fit = replace(fit, max_load=user.choose([None, HIGH]))  # all runs pass this check
        _check(user, fit, user.enter(fit))


@rule(30, kind=Calibration)
def add_runs(user, known):
    fit = replace(known.study, runs=known.study.runs + MORE_RUNS)
    if user.one_in(2):
        _check(user, fit, user.terminal.call(["resume", fit.name, f"calibrate.runs={fit.runs}"]))
    else:
        _calibrate(user, fit)


@rule(50, kind=Calibration)
def fail_calibration(user, known):
    """Add a check that fails, to a calibration or to a new one that shares its runs."""
    name = user.free_name("fit") if user.one_in(3) else known.study.name
    _fail_and_recover(user, replace(known.study, name=name))


@rule(20, kind=Calibration)
def draw_scenarios(user, known):
    if known.study.observed > HIGH:
        _refuse_scenarios(user, known.study, "withheld")
        return
    scenarios = Scenarios(user.free_name("scenarios"), known.study.project, known.study.name)
    expect_code(user.enter(scenarios), 0)
    reading = user.judge.watch(scenarios)
    expect_none("scenarios have wrong draws", answers.wrong_draws(known.reading, reading))
    expect_none("scenarios lack a warning", answers.lost_warnings(known.reading, reading))


@rule(15, kind=Calibration)
def delete_calibration(user, known):
    user.delete(known.study.name)
    _refuse_scenarios(user, known.study, "deleted")


@rule(30, kind=Scenarios)
def resume_scenarios(user, known):
    """Their calibration may have been extended or deleted since."""
    expect_code(user.terminal.call(["resume", known.study.name]), 0)
    readings = known.reading, user.judge.watch(known.study)
    old, new = ({"runs": each.runs, "warnings": each.warnings} for each in readings)
    expect_none("a repeat has changed scenarios", differences(old, new))


def _calibrate(user, fit):
    done = user.interrupt(fit, user.choose(KILLS)) if user.one_in(3) else user.enter(fit)
    _check(user, fit, done)


def _fail_and_recover(user, fit):
    checked, plain = replace(fit, max_load=user.choose([3, 9])), replace(fit, max_load=None)
    expect_code(user.enter(checked), 1)
    reading = user.judge.watch(checked)
    _refuse_scenarios(user, fit, "failed")
    expect_none("a calibration has not failed", differences("failed", reading.state, "state"))
    expect_none("a failed calibration has a posterior", reading.folder.keys() & {"posterior.csv"})
    _check(user, plain, user.enter(plain))


def _refuse_scenarios(user, fit, state):
    done = user.enter(Scenarios(user.free_name("scenarios"), fit.project, fit.name))
    found = differences(REFUSED, done.code, "the exit code")
    expect_none(f"scenarios draw from a {state} calibration", found)
    user.judge.check_unchanged()


def _check(user, fit, done):
    expect_code(done, 0)
    reading = user.judge.watch(fit)
    expect_none("a wrong posterior", answers.wrong_posterior(fit, reading))
    expect_none("another posterior than alone", answers.other_posterior(fit, reading))

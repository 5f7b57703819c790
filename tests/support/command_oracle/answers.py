"""The answer that a study gets in an empty workspace, and how a reading departs from it."""

import random
from dataclasses import replace
from functools import cache
from itertools import accumulate

from tests.support.command_oracle.projects import NOISE, SIZES
from tests.support.command_oracle.readings import COSTS, WITH_RESULT, differences, read
from tests.support.command_oracle.studies import MAX_REPLICATES, TOO_SHORT, Study
from tests.support.command_oracle.terminal import Terminal, empty_folder
from tests.support.commands.inline import call
from tests.support.model_oracle.cases import seed_of

SWEPT = "simulation.nodes"


def mistakes(study, reading, stored=()):
    """Yield what is wrong in a reading. No time limit may fail the runs that were `stored` before."""
    if reading.runs.keys() != study.runs.keys():
        yield f"the runs are {list(reading.runs)}, not {list(study.runs)}"
        return
    for key, run in reading.runs.items():
        may_time_out = study.max_seconds == TOO_SHORT and key not in stored
        yield from (f"runs {key} {text}" for text in _of_run(study, key, run, may_time_out))
    is_finished = all(run["state"] == "finished" for run in reading.runs.values())
    yield from differences("finished" if is_finished else "failed", reading.state, "state")
    yield from differences(f"{study.name}: {reading.state}", reading.status[0], "status")
    for (label, replicate), run in reading.results.items():
        row = f"{run['run_id'][:12]} {label} {replicate} {run['state']} {study.steps}/{study.steps}"
        if not any(line.startswith(row) for line in reading.status):
            yield f"status lacks the row {row!r}"


def model_fails(study):
    """Return whether the model raises an error in any run."""
    return any(_fails(study, key) for key in study.runs)


def checked_values(study):
    """Return the values of the metric that the user's expectation is about, in ascending order."""
    if study.project.is_built_in:
        runs = _in_empty_workspace(study.project, study.steps, study.detail)
        return sorted(runs[key][study.checked_metric] for key in study.runs)
    return sorted(_moves_by_hand(study, key)[-1] for key in study.runs)


def walk_by_hand(project, steps, replicate, **parameters):
    """Return the last metrics of a walk in plain Python."""
    walk = _imported(project)["Walk"](**parameters, seed=seed_of(1, replicate))
    for _ in range(steps):
        walk.step()
    return walk.metrics()


def read_alone(study):
    """Run a study in an empty workspace, and return its reading."""
    with empty_folder():
        terminal = Terminal()
        terminal.write(study.project.files() | study.files())
        done = terminal.call(study.command())
        assert done.code in (0, 1), done.err
        return read(study.name)


def _fails(study, key):
    project = study.project
    return study.runs[key] in project.failing_sizes and study.steps > project.last_good_step


def _of_run(study, key, run, may_time_out):
    if run["state"] not in WITH_RESULT:
        may_fail = may_time_out or _fails(study, key)
        # An experiment gives up if its first runs all fail, and leaves the others planned.
        if not (may_fail and run["state"] in ("failed", "planned")):
            yield f"has no result: it is {run['state']} ({run['error']})"
    elif _fails(study, key):
        yield "has a result, although the model fails"
    else:
        value = run.get(study.checked_metric)
        if value is None:
            yield f"has no numbers: it is {run['state']} ({run['error']})"
            return
        is_valid = study.max_value is None or value <= study.max_value
        yield from differences("finished" if is_valid else "quarantined", run["state"], "state")
        if is_valid:
            yield from differences(None, run["error"], "error")
        yield from (_of_network if study.project.is_built_in else _of_own_model)(study, key, run)


def _of_network(study, key, run):
    right = _in_empty_workspace(study.project, study.steps, study.detail)[key]
    for column in sorted(right.keys() - {*COSTS, "state", "error", "ledger_rows", "series", SWEPT}):
        yield from differences(right[column], run.get(column), column)
    # Only a parameter that differs between the points has a column, among runs and among steps.
    same = {SWEPT: right[SWEPT]} if len(set(study.runs.values())) == 1 else {}
    yield from differences(right[SWEPT], (same | run).get(SWEPT), SWEPT)
    yield from differences(right["series"], [same | step for step in run["series"]], "series")
    if run["ledger_rows"] < right["ledger_rows"]:  # a run with more detail may be reused
        yield f"has too few rows for ledger.detail={study.detail}"


def _of_own_model(study, key, run):
    """The series must be one walk that ends at the result, with the moves of a run by hand."""
    by_hand = _moves_by_hand(study, key)
    noise = NOISE if study.runs[key] in study.project.noisy_sizes else 0
    yield from differences(study.steps, run["steps"], "steps")
    if not 0 <= run["move"] - by_hand[-1] <= noise:
        yield f"move is {run['move']}, but {by_hand[-1]} by hand"
    names = () if study.project.has_steps else ("printed.txt", "written/out.txt")
    yield from differences(dict.fromkeys(names, f"{run['x']}\n"), run["files"], "files")
    numbers, moves, places = (
        [row[name] for row in run["series"]] for name in ("step", "move", "x")
    )
    first = int(
        study.project.has_steps
    )  # a walk records no initial state, and a call has position 0
    if numbers != list(range(first, first + study.steps)):
        yield f"has a series with the steps {numbers}"
        return
    if not all(0 <= move - right <= noise for move, right in zip(moves, by_hand, strict=True)):
        yield f"has the moves {moves}, but {by_hand} by hand"
    if places != list(accumulate(moves)):
        yield f"has a series that is not one walk: moves {moves}, x {places}"
    if places[-1] != run["x"]:
        yield f"has a series that ends at {places[-1]}, but the result {run['x']}"


def _moves_by_hand(study, key):
    """Return the moves of a run in plain Python, without noise and failures."""
    next_move = _imported(replace(study.project, noisy_sizes=(), failing_sizes=()))["next_move"]
    rng = random.Random(seed_of(1, key[1]))
    return [next_move(rng, study.runs[key], step + 1) for step in range(study.steps)]


@cache
def _imported(project):
    files, names = project.files(), {}
    exec(files["model.py"], names)
    names["number_in"] = lambda name: float(files[name])  # the folder may hold newer files
    return names


@cache
def _in_empty_workspace(project, steps, detail):
    study = Study("alone", project, SIZES, MAX_REPLICATES, steps, detail)
    with empty_folder():
        done = call(*study.command())
        assert done.code == 0, done.err
        return read(study.name).runs

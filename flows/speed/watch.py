"""After a change of the model's code, time a night's version beside that of its reference."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np

from quorumlab.flows.benchmarks.publishing import keep_report, publish_report
from quorumlab.flows.speed.differences import expect_own_files
from quorumlab.flows.speed.profile import profile_of
from quorumlab.flows.speed.profile_files import profile_files
from quorumlab.flows.speed.reports import comparison_row, model_report
from quorumlab.flows.speed.subjects import Compose, plan_of, stored_reference, subjects_of
from quorumlab.flows.speed.versions import MIN_PAIRS, Rule, compare_speed
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.speed_change import ALPHA, Verdict
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import RunFailed, UserError
from quorumlab.sim_core.folders.result_folder import ResultFolder
from quorumlab.sim_core.folders.workspace import Workspace, write_whole
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.models.external.measuring.subject import Subject
from quorumlab.sim_core.runs.plan import Plan, Point
from quorumlab.sim_core.speed.flame_graph import FLAME_GRAPH
from quorumlab.sim_core.text.durations import in_units
from quorumlab.sim_core.text.messages import listed, shortened
from quorumlab.sim_core.versions.sharing import shared_paths
from quorumlab.sim_core.versions.store import version_of
from quorumlab.sim_core.versions.version import Version
from quorumlab.tasks.history.nights import SPEED_FOLDER, Night
from quorumlab.tasks.read_table import ENDINGS

MAX_POINTS = 8
"""Of more points, this many are timed, evenly spread from the first to the last."""
MAX_SECONDS = 3_600
"""A night does not begin a comparison that needs longer."""


class _NotTimed(Exception):
    """Timing would take too long, or could change a file of the user's."""


def with_speed(
    night: Night,
    config: ExperimentConfig,
    points: Sequence[Point],
    compose: Compose,
    log: Callable[[str], object],
) -> Night:
    """Return a night that also says how the speed has changed, if the code of its model has.

    Its results have their verdict already, so a comparison that fails becomes a note.
    """
    if night.reference is None:
        return night
    with opened(config.workspace) as (workspace, ledger):
        before, tonight = (find_experiment(ledger, name) for name in (night.reference, night.name))
        then, now = (version_of(ledger.workspace, each.config) for each in (before, tonight))
        if then is None or now is None or not _has_other_code(then, now):
            return night
        longest = max(run.wall_seconds for run in collect_results(ledger, night.name).records)
    try:
        plan = plan_of(config, points)
        _expect_time(plan, longest)
        return _compared(night, config, plan, before, compose, workspace, log)
    except (_NotTimed, UserError, RunFailed) as error:
        note = f"The speed was not compared: {shortened(str(error), 500)}"
        return night.model_copy(update={"notes": (*night.notes, note)})


def _has_other_code(then: Version, now: Version) -> bool:
    """Return whether files have changed that are no tables. With other data, the work is another."""
    names = {name for name, _ in then.meanings.items() ^ now.meanings.items()}
    return then.code != now.code and any(not name.lower().endswith(ENDINGS) for name in names)


def _chosen(plan: Plan) -> list[int]:
    n = len(plan.labels)
    return [round(each) for each in np.linspace(0, n - 1, min(n, MAX_POINTS))]


def _expect_time(plan: Plan, run_seconds: float) -> None:
    if (seconds := 2 * (MIN_PAIRS + 1) * len(_chosen(plan)) * run_seconds) > MAX_SECONDS:
        raise _NotTimed(
            f"that could take {in_units(seconds)}. Use quorumlab benchmark --against with a smaller run"
        )


def _expect_no_harm(subject: Subject) -> None:
    """Nothing that tonight's runs have written may be written again, least of all by an earlier version."""
    if not subject.settings.check_seed:
        raise _NotTimed("check_seed=false says that runs must not be repeated")
    if subject.is_python:
        try:
            subject.results(0, is_protected=True)
        except RunFailed as error:
            first = error.problem.partition("\n")[0]
            raise _NotTimed(
                f"in a trial that must stay in its copy of the project, {first}"
            ) from error
        names = sorted(subject.written_outside)  # the model may have caught the error
    else:
        names = shared_paths(subject.host.checkout.version)
    if names:
        raise _NotTimed(f"runs may write {listed(names)}, outside their copy of the project")


def _compared(
    night: Night,
    config: ExperimentConfig,
    plan: Plan,
    before: Experiment,
    compose: Compose,
    workspace: Workspace,
    log: Callable[[str], object],
) -> Night:
    chosen, reference = _chosen(plan), stored_reference(before, plan, config.workspace)
    rule, rows, slower, others = Rule(alpha=ALPHA / len(chosen)), [], [], []
    with ExitStack() as stack:
        today = stack.enter_context(subjects_of(plan, chosen, config.workspace))
        for subject in today:
            _expect_no_harm(subject)
        old_plan = plan_of(*reference.compose(compose))
        earlier = stack.enter_context(
            subjects_of(old_plan, chosen, config.workspace, f"in {reference.name}")
        )
        for new, old in zip(today, earlier, strict=True):
            _expect_no_harm(old)
            old.script(0)
            expect_own_files(new, old)
        worst, files = (0.0, today[0]), dict[str, str]()
        for new, old in zip(today, earlier, strict=True):
            log(f"timing {new.label} beside its version in {before.name}")
            speed = compare_speed(new, old, rule, lambda _: None)
            rows.append(comparison_row(new, speed, reference.name))
            if speed.change.verdict == Verdict.SLOWER:
                slower.append(f"{new.label} is {speed.change}")
                worst = max(worst, (speed.change.ratio, new), key=lambda each: each[0])
            else:
                others.append(f"{new.label} is {speed.change}")
        if slower:
            log(f"profiling {worst[1].label}")
            profile = profile_of(worst[1], (), lambda _: None)
            written = profile_files(profile)
            files = {name: written[name] for name in (FLAME_GRAPH, "time.html") if name in written}
            others = [*profile.advice()[:1], *others]
        report = model_report(today[0], rows) | {
            "sentences": [*slower, *others],
            "title": night.name,
        }
    kept, folder = keep_report(report, workspace.folder), workspace.experiment(night.name)
    paths = _write(folder, files | {"benchmark.json": kept.read_text("utf-8")})
    publish_report(report, paths, workspace.folder, config.tracking, lambda text: log(text.plain))
    return night.model_copy(update={"slower": tuple(slower), "speed": tuple(others)})


def _write(folder: Path, files: dict[str, str]) -> list[Path]:
    with ResultFolder(folder).recording():
        for name, content in files.items():
            write_whole(folder / SPEED_FOLDER / name, content)
    return [folder / SPEED_FOLDER / name for name in sorted(files)]

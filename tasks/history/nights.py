"""A repeated study as a regression test. A night is one dated experiment of it.

Each night is compared with the last one that passed or was accepted, and its verdict is a file in
its folder. That file also lists the results that keep an older reference, by the rule in
`sim_core/analysis/references.py`. So the last good night knows every reference, and accepting a
night makes it the reference of all its results. A verdict of an earlier release lists none.

The verdict also lists the outcomes that were chosen, and later nights keep them. Suppose that the reference
has an outbreak, and an edit makes it so much worse that it no longer falls back within the run. A new choice
would be about the last value alone, and the peak would lose its reference.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.references import Held, held_after, replicates_to_know, undecided
from quorumlab.sim_core.analysis.regression import is_worse
from quorumlab.sim_core.analysis.results import collect_results, run_warnings
from quorumlab.sim_core.analysis.stored_outcomes import with_stored_outcomes
from quorumlab.sim_core.config import ExperimentConfig, TrackingConfig
from quorumlab.sim_core.errors import UserError, WorkspaceError
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.extensions import MAX_NAME
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.metrics.outcomes import Outcome
from quorumlab.sim_core.system.folders.result_folder import ResultFolder
from quorumlab.sim_core.system.folders.workspace import Workspace, write_whole
from quorumlab.sim_core.text.messages import listed, shortened
from quorumlab.tasks.history.changes import Changes, changes_since
from quorumlab.tasks.history.night_verdict import FILE, MOST_REPLICATES
from quorumlab.tasks.history.night_verdict import Night as Night
from quorumlab.tasks.history.night_verdict import Status as Status
from quorumlab.tasks.mlflow.client import mlflow_client
from quorumlab.tasks.mlflow.owner import owner_of

SPEED_FOLDER = "speed"
"""In a night's folder and in its MLflow run: its benchmark, and the profile of a slowdown."""
MAX_TAG = 4_000


def dated_names(title: str) -> Iterator[str]:
    """Yield the names for today's experiments of a study."""
    day = time.strftime("-%Y-%m-%d")
    endings = (day if number == 1 else f"{day}-{number}" for number in count(1))
    return (title[: MAX_NAME - len(ending)] + ending for ending in endings)


def name_for_tonight(workspace: Workspace, ledger: Ledger, title: str, key: str) -> str:
    """Return a free dated name, or that of today's attempt at the same experiment if it has no verdict."""

    def is_usable(name: str) -> bool:
        existing = ledger.experiment(name)
        return existing is None or (existing.key == key and read_night(workspace, name) is None)

    return next(filter(is_usable, dated_names(title)))


def judge_night(
    workspace: Workspace, ledger: Ledger, study: str, config: ExperimentConfig
) -> Night:
    """Compare a finished experiment with the references of its results, and store the verdict.

    Raises:
        WorkspaceError: the verdict of an earlier night is damaged.
    """
    name = str(config.experiment.name)
    after = collect_results(ledger, name).records
    night = Night(name=name, study=study, notes=tuple(run_warnings(after)))
    if good := _good_nights(workspace, ledger, study):
        night = night.model_copy(update=_verdict(ledger, good, config, after, night.notes))
    if not night.outcomes:
        night = night.model_copy(update={"outcomes": _chosen(ledger, config, after)})
    write_night(workspace, night)
    return night


def _chosen(
    ledger: Ledger, config: ExperimentConfig, runs: Sequence[RunRecord]
) -> tuple[Outcome, ...]:
    """Return the outcomes that quorumlab chooses for the runs of one night."""
    if not Question.of(config).leaves_outcomes_open:
        return ()
    return _to_keep(meanings_of(with_stored_outcomes(ledger, runs)).outcomes)


def _to_keep(outcomes: Sequence[Outcome]) -> tuple[Outcome, ...]:
    return tuple(each for each in outcomes if not (each.is_minor or each.is_given))


def _verdict(
    ledger: Ledger,
    good: Sequence[Night],
    config: ExperimentConfig,
    after: Sequence[RunRecord],
    warnings: Sequence[str],
) -> dict[str, Any]:
    """Return the fields of a night that follows the `good` ones."""
    last = good[-1]
    name = str(config.experiment.name)
    question = Question.of(config)
    held, of_deleted = _references(good)
    outcomes = last.outcomes if last.status == Status.PASSED else ()
    if not outcomes:  # an accepted night starts afresh, and earlier releases stored none
        outcomes = _chosen(ledger, config, collect_results(ledger, last.name).records)
    changes = changes_since(ledger, last.name, name, after, question, held, outcomes)
    is_repeat = _runs(changes.before) == _runs(after)
    found: dict[str, Any] = {"reference": last.name}
    found["outcomes"] = _to_keep(changes.regression.outcomes)
    if last.status == Status.PASSED:
        found["speed_held"] = last.speed_held
    if is_repeat and not held:
        return found
    if is_repeat and not of_deleted and _has_same_evidence(ledger, last, config):
        # Testing the same runs a second time would be a second chance of a false alarm.
        kept = {"held": last.held, "undecided": last.undecided}
        advice = _how_to_know(ledger, last.undecided, last.replicates_needed, last.held)
        return (
            found
            | kept
            | {"replicates_needed": last.replicates_needed, "notes": (*advice, *warnings)}
        )
    regression = changes.regression
    worse = changes.regression.worse
    every = *regression.of_outcomes.overall, *regression.of_outcomes.comparisons
    ranked = sorted(every, key=lambda each: not each.is_finding)
    staying = tuple(held_after(regression, last.name, held, question.alpha))
    open_results = undecided(regression)
    names = tuple(f"{c.metric} of {c.point}" for c in open_results)
    n_needed = replicates_to_know(open_results, question.alpha)
    notes = [
        *_how_to_know(ledger, names, n_needed, staying),
        *_where_losses_began(changes, staying, last.name, name),
        *of_deleted,
        *warnings,
        *changes.of_units,
        *regression.notes,
    ]
    return found | {
        "status": Status.WORSE if worse else Status.PASSED,
        "changes": () if is_repeat else _causes(changes, after),
        "worse": tuple(worse),
        "others": tuple(each.sentence for each in ranked if each.sentence not in worse),
        "undecided": names,
        "replicates_needed": n_needed,
        "held": staying,
        "notes": tuple(dict.fromkeys(notes)),
    }


def _references(good: Sequence[Night]) -> tuple[list[Held], list[str]]:
    """Return the results that the last good night is not the reference of, and notes on lost ones.

    A deleted night is replaced by the oldest one that was compared with it, so that as much of the
    history as possible still counts.
    """
    last = good[-1]
    if last.status == Status.ACCEPTED:
        return [], []
    names = {night.name for night in good[:-1]}
    heirs: dict[tuple[str, str, str], tuple[str, str]] = {}
    for night in good:
        for each in night.held:
            heirs.setdefault((each.night, each.point_there, each.metric), (night.name, each.point))
    held = []
    notes = []
    for each in last.held:
        if each.night in names:
            held.append(each)
            continue
        heir, point = heirs[each.night, each.point_there, each.metric]
        held.append(each.model_copy(update={"night": heir, "point_there": point}))
        notes.append(
            f"The reference {each.night} is gone, so {heir} takes its place. "
            "A loss between these two is not seen any more"
        )
    return held, notes


def _has_same_evidence(ledger: Ledger, last: Night, config: ExperimentConfig) -> bool:
    """Return whether the question is still that of the last night, and no reference was extended."""
    if Question.of(readable_config(find_experiment(ledger, last.name))) != Question.of(config):
        return False
    names = {last.name, *(each.night for each in last.held)}
    return all(find_experiment(ledger, name).updated_at <= last.decided_at for name in names)


def _how_to_know(
    ledger: Ledger, results: Sequence[str], n_needed: int | None, held: Sequence[Held]
) -> list[str]:
    """Return the advice for undecided results. Runs are compared in pairs, so both sides need more."""
    wanted = set(results)
    nights = dict.fromkeys(
        each.night for each in held if f"{each.metric} of {each.point}" in wanted
    )
    if not nights:
        return []
    if n_needed is not None and n_needed > MOST_REPLICATES:
        advice = "To know about larger losses, raise comparison.smallest_effect in the study"
        return [f"No practical number of replicates would tell. {advice}"]
    setting = f"experiment.replicates={n_needed or 'N'}"
    sizes = {n: readable_config(find_experiment(ledger, n)).experiment.replicates for n in nights}
    short = [night for night in nights if n_needed is None or sizes[night] < n_needed]
    if not short:
        return [f"To know, set {setting} in the study"]
    commands = listed([f"quorumlab resume {night} {setting}" for night in short])
    more = "" if n_needed else ", with a larger N,"
    return [
        f"To know, set {setting}{more} in the study, and give the reference as many: {commands}"
    ]


def _where_losses_began(changes: Changes, held: Sequence[Held], last: str, name: str) -> list[str]:
    """Return a note for each older night that a result is worse than."""
    worse = {(c.point, c.metric) for c in changes.regression.comparisons if is_worse(c)}
    nights = dict.fromkeys(each.night for each in held if (each.point, each.metric) in worse)
    return [
        f"Smaller losses may have added up since {night}. "
        f"To see all that has changed, run: quorumlab compare {name} --against {night}"
        for night in nights
        if night != last
    ]


def accept_night(workspace: Workspace, ledger: Ledger, name: str) -> Night:
    """Make a night the reference of all its results, and of their speed.

    Raises:
        UserError: there is no such night.
    """
    find_experiment(ledger, name)
    if (night := read_night(workspace, name)) is None:
        raise UserError(
            f"{name} is no finished night of a study. The deployment `study` runs these"
        )
    night = night.model_copy(update={"status": Status.ACCEPTED, "decided_at": time.time()})
    write_night(workspace, night)
    return night


def read_night(workspace: Workspace, name: str) -> Night | None:
    """Return the verdict on an experiment; None if it has none.

    Raises:
        WorkspaceError: its file is damaged.
    """
    file = workspace.experiment(name) / FILE
    try:
        night = Night.model_validate_json(file.read_bytes())
    except FileNotFoundError:
        return None
    except ValueError as error:
        raise WorkspaceError(
            f"{file} is damaged. Restore it, or move it away to skip that night"
        ) from error
    return night.model_copy(update={"name": name})  # it may have been renamed


def publish_night(ledger: Ledger, night: Night) -> None:
    """Add the verdict to the experiment's run in MLflow, if it has one.

    Raises:
        ServiceUnavailable: MLflow does not answer.
    """
    point = next(
        (run.mlflow_run_id for run in ledger.runs_of(night.name) if run.mlflow_run_id), None
    )
    experiment = find_experiment(ledger, night.name)
    tracking = TrackingConfig.model_validate(experiment.config["tracking"])
    if point is None or tracking.kind == "off":
        return
    with mlflow_client(tracking, ledger.workspace) as client:
        group = client.get_run(point).info.experiment_id
        for run in owner_of(ledger, experiment, tracking, ledger.workspace).runs(client, group):
            if run.data.tags.get("quorumlab.kind") == "experiment":
                client.set_tag(run.info.run_id, "regression", str(night.status))
                client.set_tag(
                    run.info.run_id, "regression.summary", shortened(night.headline, MAX_TAG)
                )
                client.log_text(run.info.run_id, night.to_markdown(), "regression.md")
                if night.slower or night.speed:
                    client.set_tag(run.info.run_id, "regression.slower", bool(night.slower))
                    folder = Workspace(ledger.workspace).experiment(night.name) / SPEED_FOLDER
                    for file in sorted(folder.glob("*")):
                        client.log_artifact(run.info.run_id, str(file), SPEED_FOLDER)


def write_night(workspace: Workspace, night: Night) -> None:
    """Store a verdict in its experiment's folder."""
    folder = workspace.experiment(night.name)
    with ResultFolder(folder).recording():
        write_whole(folder / FILE, night.model_dump_json(indent=2).encode())


def _good_nights(workspace: Workspace, ledger: Ledger, study: str) -> list[Night]:
    """Return the nights of a study that passed or were accepted, in the order of those decisions."""
    nights = filter(None, (read_night(workspace, each.name) for each in ledger.experiments()))
    good = [night for night in nights if night.study == study and night.status != Status.WORSE]
    return sorted(good, key=lambda night: night.decided_at)


def _runs(records: Sequence[RunRecord]) -> set[tuple[str, str, int]]:
    return {(run.label, run.run_id, run.horizon) for run in records}


def _causes(changes: Changes, after: Sequence[RunRecord]) -> tuple[str, ...]:
    """Return why two nights have different runs."""
    partners = changes.regression.partners
    kept = {*partners.values()}
    causes = list(changes.causes)
    causes += [f"point {run.label} removed" for run in changes.before if run.label not in kept]
    causes += [f"point {run.label} added" for run in after if run.label not in partners]
    causes += [f"point {was} renamed to {now}" for now, was in partners.items() if was != now]
    return tuple(dict.fromkeys(causes)) or ("the model's data or libraries changed",)

"""What has changed between two experiments: in their files and settings, and in their results."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.records import (
    RunRecord,
    meanings_of,
    metric_names,
    settings_by_label,
)
from quorumlab.sim_core.analysis.references import Held
from quorumlab.sim_core.analysis.regression import Older, Regression, compare_versions
from quorumlab.sim_core.analysis.results import collect_results, shared_units
from quorumlab.sim_core.analysis.stored_outcomes import with_stored_outcomes
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.of_changes import findings_of_changes
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.metrics.outcomes import Outcome
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.point_values import flatten
from quorumlab.sim_core.runs.slices import Where, is_in_slice
from quorumlab.sim_core.text.messages import shortened


class Changes(NamedTuple):
    """An experiment against an earlier one."""

    causes: list[str]
    """The files, libraries and settings that differ."""
    regression: Regression
    findings: Findings
    before: Sequence[RunRecord]
    of_units: list[str]
    """Warnings about metrics whose unit has changed."""


def changes_since(
    ledger: Ledger,
    old: str,
    new: str,
    after: Sequence[RunRecord],
    question: Question,
    held: Sequence[Held] = (),
    kept: Sequence[Outcome] = (),
    where: Where | None = None,
) -> Changes:
    """Compare the runs of an experiment with those of an old one, in today's units and metrics.

    The results of the old one that are `held` are taken from the experiments that they name. The `kept`
    outcomes are compared whichever others are chosen. `where` is the slice that `after` is of.
    """
    names = list(dict.fromkeys([old, *(each.night for each in held)]))
    units = shared_units(ledger, [new, *names])
    meanings = meanings_of(after)
    asked = [*meanings.named, *meanings.main(metric_names(after)), *question.metrics]
    earlier = {
        n: collect_results(ledger, n, metrics=asked, units=units, outcomes=meanings.defined).records
        for n in names
    }
    if where:
        earlier[old] = _in_slice(earlier[old], where)
    if question.leaves_outcomes_open:  # once for all, so that the same numbers are compared
        after, earlier = _with_same_outcomes(ledger, after, earlier, kept)
    before = earlier[old]
    both = (find_experiment(ledger, old), find_experiment(ledger, new))
    older = _older(held, earlier)
    found = compare_versions(before, after, question, is_design=has_design(*both), older=older)
    causes = [
        *_files(ledger, *both),
        *_of_experiment(*both),
        *_settings(before, after, found.partners),
    ]
    heading = f"{new} against {old}: {some(causes) if causes else 'the same files'}"
    findings = findings_of_changes(heading, found, before, after, question.alpha)
    of_units = list(units.warnings())
    answer = replace(findings.answer, notes=(*findings.answer.notes, *of_units))
    return Changes(causes, found, replace(findings, answer=answer), before, of_units)


def _in_slice(runs: list[RunRecord], where: Where) -> list[RunRecord]:
    """Return the old runs of a slice. If there are none, a setting has changed, and any may be a partner."""
    points = settings_by_label(runs)
    labels = {label for label, settings in points.items() if is_in_slice(settings, where)}
    return [run for run in runs if run.label in labels] or runs


def _with_same_outcomes(
    ledger: Ledger,
    after: Sequence[RunRecord],
    earlier: dict[str, list[RunRecord]],
    kept: Sequence[Outcome],
) -> tuple[list[RunRecord], dict[str, list[RunRecord]]]:
    """Return the runs with their outcomes. The lists of the earlier ones are used up, to save memory."""
    every = list(after)
    named = meanings_of(after).named
    sizes = {name: len(runs) for name, runs in earlier.items()}
    for runs in earlier.values():
        then = replace(meanings_of(runs), named=named)  # only the user's names count
        runs.reverse()
        while runs:
            every.append(replace(runs.pop(), meanings=then))
    chosen = iter(with_stored_outcomes(ledger, every, kept))
    now = list(islice(chosen, len(after)))
    return now, {name: list(islice(chosen, size)) for name, size in sizes.items()}


def _older(
    held: Sequence[Held], earlier: Mapping[str, Sequence[RunRecord]]
) -> dict[str, dict[str, Older]]:
    """Return the runs of the held results."""
    runs: dict[tuple[str, str], list[RunRecord]] = {}
    for name in {each.night for each in held}:
        for run in earlier[name]:
            runs.setdefault((name, run.label), []).append(run)
    older: dict[str, dict[str, Older]] = {}
    for each in held:
        own = runs.get((each.night, each.point_there), [])
        older.setdefault(each.point, {})[each.metric] = Older(each.night, own)
    return older


def has_design(*experiments: Experiment) -> bool:
    """Return whether a design has made the points of any of them."""
    return any(readable_config(each).design.kind != "none" for each in experiments)


def _of_experiment(*experiments: Experiment) -> list[str]:
    """Return the changes that the settings of single runs do not show."""
    old, new = map(readable_config, experiments)
    was = old.experiment.replicates
    now = new.experiment.replicates
    changes = {
        f"replicates {was} -> {now}": was != now,
        "experiment.until changed": old.experiment.until != new.experiment.until,
        "the uncertain inputs changed": old.uncertainty.identity() != new.uncertainty.identity(),
        "comparison.cost changed": old.comparison.cost != new.comparison.cost,
    }
    return [text for text, is_so in changes.items() if is_so]


def _files(ledger: Ledger, old: Experiment, new: Experiment) -> list[str]:
    provenance = Provenance.of(stored_model(new.config["model"]))
    changes = provenance.changed_files(ledger.workspace, old.config, new.config)
    if old.environment.get("model_version") != new.environment.get("model_version"):
        changes.append("the installed model changed")
    return changes


def _settings(
    before: Sequence[RunRecord], after: Sequence[RunRecord], partners: Mapping[str, str]
) -> list[str]:
    earlier = _by_label(before)
    later = _by_label(after)
    changes = list[str]()
    model = Provenance.of(stored_model(after[0].config["model"]))
    of_files = {*model.version_keys} - {model.name_key}
    for label, old_label in partners.items():
        was = earlier[old_label]
        now = later[label]
        keys = [key for key in was | now if was.get(key) != now.get(key) and key not in of_files]
        changes += [shortened(f"{key} {was.get(key)} -> {now.get(key)}", 200) for key in keys]
    return list(dict.fromkeys(changes))


def _by_label(records: Sequence[RunRecord]) -> dict[str, dict[str, Any]]:
    last = {run.label: run for run in records}
    given = list(dict.fromkeys(run.seed for run in records if run.seed_is_given))
    return {
        label: flatten(run.config)
        | {
            "simulation.steps": run.horizon,
            "experiment.seed": None if run.seed_is_given else run.seed,
            "experiment.seeds": given or None,
        }
        for label, run in last.items()
    }

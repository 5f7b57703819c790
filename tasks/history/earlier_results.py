"""Compare an experiment with the one that had its name before."""

from __future__ import annotations

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.analysis.regression import compare_versions
from quorumlab.sim_core.analysis.results import collect_results, shared_units
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session

MAX_SENTENCES = 12


def compare_with_old(session: Session, outcome: Outcome, old: str) -> None:
    """Tell how each point's results differ from those of the experiment that had this name."""
    old_config = readable_config(find_experiment(session.ledger, old))
    if method_of(session.config).explores or method_of(old_config).explores:
        session.listener.note(
            f"not compared with {old}, because the runs of a search or a calibration are no sample. "
            f"To see its result: quorumlab resume {old}"
        )
        return
    after, asked = outcome.results.records, Question.of(session.config)
    units, named = shared_units(session.ledger, [session.name, old]), meanings_of(after).named
    before = collect_results(session.ledger, old, metrics=named, units=units).records
    found = compare_versions(before, after, asked)
    ranked = sorted(found.comparisons, key=lambda each: not each.is_finding)
    lines = [*(each.sentence for each in ranked[:MAX_SENTENCES]), *found.lost, *units.warnings()]
    if len(ranked) > MAX_SENTENCES:
        lines.append(f"and {len(ranked) - MAX_SENTENCES} more comparisons")
    text = "\n  ".join([f"compared with {old}:", *(lines or ["no point and metric in common"])])
    session.log.info("%s", text)
    session.listener.note(f"{text}\nmore: quorumlab compare {old} {session.name} --across-versions")

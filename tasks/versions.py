"""Tell the user which version of a project an experiment runs, and what reuse rests on."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import PurePath
from typing import Any

from quorumlab.sim_core.analysis.comparison.report import Question
from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.analysis.regression import compare_versions
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.messages import listed
from quorumlab.sim_core.versions.fingerprints import MAX_FILES
from quorumlab.sim_core.versions.sharing import shared_paths, too_large_in_words
from quorumlab.sim_core.versions.store import VersionStore, changed_files, version_of
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session

MAX_SENTENCES = 12


def version_notes(ledger: Ledger, name: str) -> Iterator[str]:
    """Yield the notes on an experiment that was just registered. Only a user's model has any."""
    config = find_experiment(ledger, name).config
    if (version := version_of(ledger.workspace, config)) is None:
        return
    if version.is_partial:
        yield (
            f"{version.root} has more than {MAX_FILES:,} files or 1 GiB, so only the files that the "
            "model imports, names or opens are checked before reuse. Add others with inputs=[GLOB]"
        )
    if too_large := too_large_in_words(version):
        yield too_large
    if ledger.has_steps(name):
        yield (
            "stored runs have the same code, data and libraries. If an environment variable, a "
            "database or a URL has changed, use fresh=true"
        )
        return
    named = VersionStore(ledger.workspace).expected(version.id)
    if config["check_seed"] and (shared := shared_paths(version, named)):
        yield (
            f"one run is repeated to check its seed. If the model writes to {listed(shared)}, "
            "it writes there once more; check_seed=false skips that"
        )
    others = (each for each in ledger.experiments() if each.name != name)
    last = next((each for each in others if _program(each.config) == _program(config)), None)
    if last is not None and (changes := changed_files(ledger.workspace, last.config, config)):
        yield f"new version of the model since {last.name}: {listed(changes)}"


def compare_with_old(session: Session, outcome: Outcome, old: str) -> None:
    """Tell how each point's results differ from those of the experiment that had this name."""
    after, asked = outcome.findings.records, Question.of(session.config)
    before = collect_results(session.ledger, old, metrics=meanings_of(after).named).records
    question = Question(metrics=asked.metrics, alpha=asked.alpha, smallest=asked.smallest)
    found = compare_versions(before, after, question)
    ranked = sorted(found.comparisons, key=lambda each: not each.is_finding)
    lines = [*(each.sentence for each in ranked[:MAX_SENTENCES]), *found.lost]
    if len(ranked) > MAX_SENTENCES:
        lines.append(f"and {len(ranked) - MAX_SENTENCES} more comparisons")
    text = "\n  ".join([f"compared with {old}:", *(lines or ["no point and metric in common"])])
    session.log.info("%s", text)
    session.listener.note(f"{text}\nmore: quorumlab compare {old} {session.name} --across-versions")


def _program(config: Mapping[str, Any]) -> str:
    return PurePath(config.get("program") or "").name

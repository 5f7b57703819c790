"""Compare an experiment with what the same command gave before an edit.

The comparison is printed and logged, but is in no result file. The earlier experiment may be deleted,
and a finished result must not depend on it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.findings.findings import NextStep
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.counts import run_counts
from quorumlab.sim_core.ledger.keep_old import FORMER_NAME
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.tasks.history.changes import changes_since
from quorumlab.tasks.history.growth import command_of
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session


def predecessors(session: Session) -> list[Experiment]:
    """Return the earlier experiments of this command that have results, up to a finished one.

    Ask before the experiment is registered. If it is itself the latest, there are none.
    """
    found = []
    for each in _of_this_command(session):
        is_finished = each.state == State.FINISHED
        if is_finished or (each.state in ENDED and run_counts(session.ledger, each.name).finished):
            if each.name == session.name:
                break
            found.append(each)
            if is_finished:
                break
    return found


def _of_this_command(session: Session) -> list[Experiment]:
    """Return the experiments with the session's name or, if that is generated, its command; latest first.

    A new command follows the model's last experiment, if the model was edited since.
    """
    config = session.config
    everyone = session.ledger.experiments()
    generated = re.compile(rf"{re.escape(config.experiment.title)}-[0-9a-f]{{8}}")
    if not generated.fullmatch(session.name):
        return [e for e in everyone if session.name in (e.name, e.environment.get(FORMER_NAME))]
    key = Provenance.of(stored_model(config.model)).name_key
    program = getattr(config, key)
    code_hash = getattr(config, "code", None)
    alike = [e for e in everyone if generated.fullmatch(e.name) and e.config.get(key) == program]
    same = [e for e in alike if e.name == session.name or command_of(e) == config.output.command]
    return same or [each for each in alike[:1] if each.config.get("code") != code_hash]


def compare_with_old(session: Session, outcome: Outcome, earlier: Sequence[Experiment]) -> None:
    """Tell how each point differs from the last of its `predecessors`. After a fix, skip the failed ones."""
    if not earlier or not outcome.counts[State.FINISHED]:
        return
    old = earlier[-1] if outcome.state == earlier[-1].state == State.FINISHED else earlier[0]
    if old is not earlier[0]:
        session.note(f"all runs pass now, unlike those of {earlier[0].name}")
    try:
        _compare(session, outcome.results.records, find_experiment(session.ledger, old.name))
    except QuorumlabError as error:  # it is deleted or damaged, which must not cost today's answer
        session.warn(f"not compared with {old.name}: {error}")


def _compare(session: Session, after: Sequence[RunRecord], earlier: Experiment) -> None:
    old = earlier.name
    if (
        method_of(session.config).traits.explores
        or method_of(readable_config(earlier)).traits.explores
    ):
        session.listener.note(
            f"not compared with {old}, because the runs of a search or a calibration are no sample. "
            f"To see its result: quorumlab resume {old}"
        )
        return
    changes = changes_since(session.ledger, old, session.name, after, Question.of(session.config))
    if changes.regression.partners:
        found = changes.findings
        command = ("compare", session.name, "--against", old)
        session.log.info("%s", "\n- ".join([found.answer.heading, *found.answer.texts]))
        steps = [NextStep("each point:", command)] if found.tables else []
        session.listener.changed(replace(found, next_steps=steps), session)

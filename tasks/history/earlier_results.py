"""Compare an experiment with what the same command gave before an edit."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.findings.findings import NextStep
from quorumlab.sim_core.ledger.keep_old import FORMER_NAME
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.tasks.history.changes import changes_since
from quorumlab.tasks.history.growth import command_of
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session


def predecessor(session: Session) -> str | None:
    """Return the last experiment of this command that has results, unless it is this one.

    Ask before the experiment is registered.
    """
    for each in _of_this_command(session):
        if each.state == State.FINISHED or (
            each.state in ENDED and any(r.is_finished for r in session.ledger.runs_of(each.name))
        ):
            return None if each.name == session.name else each.name
    return None


def _of_this_command(session: Session) -> Iterator[Experiment]:
    """Yield the experiments that had its name or, without one, its command. The latest is first."""
    config, everyone = session.config, session.ledger.experiments()
    generated = re.compile(rf"{re.escape(config.experiment.title)}-[0-9a-f]{{8}}")
    program, code = getattr(config, "program", None), getattr(config, "code", None)
    is_latest = True
    for each in everyone:
        if session.name in (each.name, each.environment.get(FORMER_NAME)):
            yield each
        elif generated.fullmatch(session.name) and generated.fullmatch(each.name):
            if each.config.get("program") != program:
                continue
            is_edited, is_latest = is_latest and each.config.get("code") != code, False
            if is_edited or command_of(each) == config.output.command:
                yield each


def compare_with_old(session: Session, outcome: Outcome, old: str) -> None:
    """Tell how each point's results differ from those of an earlier experiment."""
    earlier, after = session.ledger.experiment(old), outcome.results.records
    if earlier is None or not outcome.counts[State.FINISHED]:
        return
    if method_of(session.config).explores or method_of(readable_config(earlier)).explores:
        session.listener.note(
            f"not compared with {old}, because the runs of a search or a calibration are no sample. "
            f"To see its result: quorumlab resume {old}"
        )
        return
    changes = changes_since(session.ledger, old, session.name, after, Question.of(session.config))
    if changes.regression.partners:
        found, command = changes.findings, ("compare", session.name, "--against", old)
        session.log.info("%s", "\n- ".join([found.answer.heading, *found.answer.texts]))
        steps = [NextStep("each point:", command)] * bool(found.tables)
        session.listener.changed(replace(found, next_steps=steps), session)

"""Validation rules that recompute ballots, outcomes and summaries and compare them with the ledger.

SQL cannot express these rules. Reports identify a rule by its name.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator

import numpy as np
from sqlalchemy import Connection, text

from quorumlab.sim_core.built_in.adapter.decisions import (
    Decisions,
    RunReader,
    ballots_of_votes,
    read_decisions,
)
from quorumlab.sim_core.built_in.engine.adversaries import Ballot
from quorumlab.sim_core.built_in.engine.arrays import Array
from quorumlab.sim_core.built_in.engine.consensus import Outcome, Tally, decide, vote_weights
from quorumlab.sim_core.built_in.engine.entries import KEPT, MAX_COUNT, METRIC_COUNTS
from quorumlab.sim_core.built_in.engine.metrics import metrics_of_counts, split_metrics
from quorumlab.sim_core.built_in.engine.phases import move_reputations, tally_ballots
from quorumlab.sim_core.model_interface.rules import Compared, RunColumns
from quorumlab.sim_core.runs.points.draws import stored_setting

_SUMS = ", ".join(
    f"coalesce(sum(CASE WHEN {name} BETWEEN {-MAX_COUNT} AND {MAX_COUNT} THEN {name} END), 0)"
    for name in METRIC_COUNTS
)
SUMS = text(f"SELECT {_SUMS} FROM metrics WHERE run = :run AND step >= :first AND step < :horizon")  # noqa: S608 - columns of the schema
"""Sums of a run's metrics. Out-of-range values are skipped, because they could overflow the sum."""

UNREADABLE = (ValueError, TypeError, OverflowError, KeyError)


Rule = Callable[[Decisions], tuple[str, Array, Array]]
"""Returns a format string for k numbers, and the expected and found values per decision `[n, k]`."""


def compare_run(connection: Connection, run: RunColumns) -> dict[str, list[Compared]]:
    """Return a run's mismatches for each rule in COMPARISONS.

    Unreadable rows are reported as a single mismatch.
    """
    mismatches = compare_decisions(connection, run)
    try:
        mismatches[SUMMARY] = list(summary(connection, run))
    except UNREADABLE as error:
        mismatches[SUMMARY] = [_unreadable(error)]
    return mismatches


def compare_decisions(connection: Connection, run: RunColumns) -> dict[str, list[Compared]]:
    """Return the mismatches between a run's decisions and their ballots, by rule."""
    mismatches: dict[str, list[Compared]] = {name: [] for name in DECISION_RULES}
    try:
        reader = RunReader(connection, run)
        rules = {name: make_rule(reader) for name, make_rule in DECISION_RULES.items()}
        for part in read_decisions(reader):
            for name, rule in rules.items():
                text, expected, found = rule(part)
                for row in np.flatnonzero((expected != found).any(axis=1)):
                    at = f"step {part.step[row]}, proposal {part.proposal[row]}"
                    texts = (text.format(*numbers[row]) for numbers in (expected, found))
                    mismatches[name].append(Compared(at, *texts))
    except UNREADABLE as error:
        return {name: [_unreadable(error)] for name in DECISION_RULES}
    return mismatches


def _unreadable(error: Exception) -> Compared:
    return Compared("its rows", "values of the documented types", repr(error))


def tallies(part: Decisions) -> tuple[str, Array, Array]:
    """Compare the counts of the packed ballots with the stored tallies."""
    kinds = (Ballot.ACCEPT, Ballot.REJECT, Ballot.ABSTAIN)
    counted = np.column_stack([(part.ballots == kind).sum(axis=1) for kind in kinds])
    stored = np.column_stack([part.accept, part.reject, part.abstain])
    return "{} accept, {} reject, {} abstain", counted, stored


def electorates(part: Decisions) -> tuple[str, Array, Array]:
    """Compare the redrawn committee with the registered count, and find votes in empty seats."""
    is_seat = part.seats >= 0
    outside = part.ballots != Ballot.NONE
    outside[:, : is_seat.shape[1]] &= ~is_seat
    expected = np.column_stack([is_seat.sum(axis=1), np.zeros_like(part.step)])
    found = np.column_stack([part.registered, outside.sum(axis=1)])
    return "{} registered, {} votes in empty seats", expected, found


def outcomes(reader: RunReader) -> Rule:
    """Return a rule that compares stored outcomes with the consensus rule applied to the ballots.

    Each decision uses the consensus rule in effect at its step. Weighted voting replays the
    reputations. All decisions of a step use the same reputations, even if they span two chunks.
    """
    policies = reader.policies
    is_weighted = any(config.consensus.kind == "weighted" for _, config in policies)
    reputation = np.ones((reader.config.simulation.nodes, 2), dtype=np.float64)
    weight, weight_step = vote_weights(reputation), -1

    def weights_of(part: Decisions) -> Tally:
        """Tally votes with the reputations from before each step, then update the reputations."""
        nonlocal weight, weight_step
        voters = part.seats
        ballots = np.ascontiguousarray(part.ballots[:, : voters.shape[1]])
        found = []
        for rows in np.split(np.arange(len(part.step)), np.flatnonzero(np.diff(part.step)) + 1):
            if part.step[rows[0]] != weight_step:
                weight, weight_step = vote_weights(reputation), int(part.step[rows[0]])
            found.append(tally_ballots(ballots[rows], voters[rows], weight))
            move_reputations(reputation, rows, part.outcome, part.proposer, voters, ballots)
        return found[0].append(*found[1:])

    def compare(part: Decisions) -> tuple[str, Array, Array]:
        heads = part.heads()
        weights = weights_of(part) if is_weighted else heads
        expected = np.empty_like(part.outcome)
        for first, config in policies:  # later policies overwrite earlier ones
            rows = np.flatnonzero(part.step >= first)
            due = part.step[rows] - part.published[rows] >= config.consensus.vote_deadline
            tally = weights if config.consensus.kind == "weighted" else heads
            expected[rows] = decide(config.consensus, heads.take(rows), tally.take(rows), due)
        counts = part.accept, part.reject, part.abstain, part.registered
        wanted, found = (
            np.column_stack([_outcome_names(outcome), *counts])
            for outcome in (expected, part.outcome)
        )
        return "{} by {} accept, {} reject, {} abstain of {}", wanted, found

    return compare


OUTCOMES = {int(outcome): outcome.name.lower() for outcome in Outcome}


def _outcome_names(outcomes: Array) -> Array:
    return np.array([OUTCOMES.get(n, f"outcome {n}") for n in outcomes.tolist()], dtype=object)


def votes(part: Decisions) -> tuple[str, Array, Array]:
    """Compare stored votes with the packed ballots, at the first seat that differs."""
    voted = part.ballots
    if "vote" in KEPT[part.reader.run["detail"]]:
        voted = ballots_of_votes(part)
    seat = (voted != part.ballots).argmax(axis=1)
    row = np.arange(len(seat))
    expected, found = (np.column_stack([b[row, seat], seat]) for b in (voted, part.ballots))
    return "ballot {} in seat {}", expected, found


def summary(connection: Connection, run: RunColumns) -> Iterator[Compared]:
    """Yield the metrics of the stored summary that do not follow from the steps' counts."""
    first = stored_setting(run["config"], "metrics.from_step")
    values = {"run": run["id"], "first": first, "horizon": run["horizon"]}
    found = connection.execute(SUMS, values).one()
    totals = np.array([found], dtype=np.float64)
    (expected,) = split_metrics(metrics_of_counts(totals))
    for name, value in expected.items():
        stored = run["summary"].get(name, "missing")
        if type(stored) is not type(value) or stored != value:
            yield Compared(f"summary {name}", json.dumps(value), json.dumps(stored))


DECISION_RULES: dict[str, Callable[[RunReader], Rule]] = {
    "ballots give the tallies": lambda _: tallies,
    "votes of registered nodes only": lambda _: electorates,
    "outcomes follow the consensus rule": outcomes,
    "vote entries are the ballots": lambda _: votes,
}
"""Rule factories, called once per run. The rule then receives the run's decisions in order."""
SUMMARY = "the summary follows from the steps"
COMPARISONS = (*DECISION_RULES, SUMMARY)

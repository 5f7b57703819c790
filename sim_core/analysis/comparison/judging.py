"""Decide the verdict on one point and its baseline in one metric."""

from __future__ import annotations

from dataclasses import replace

from quorumlab.sim_core.analysis.comparison.cautions import (
    MEASURED_ONCE,
    Evidence,
    could_be_turned,
    missing_runs,
)
from quorumlab.sim_core.analysis.comparison.claims import ONLY_IF_EXACT, Caution
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.comparison import Comparison
from quorumlab.sim_core.analysis.comparison.findings import Question
from quorumlab.sim_core.analysis.comparison.verdicts import (
    FINDINGS,
    Verdict,
    needed,
    to_settle,
    verdict_of,
)

COPIES = Caution(
    "all replicates of each point are identical",
    ". If the model uses no randomness, set comparison.deterministic=true, or pass --deterministic",
)
TOO_FEW_FOR_A_FACT = Caution("two replicates can agree by chance", ", so run more")


def smallest_effect_of(column: Column, evidence: Evidence, question: Question) -> float | None:
    """Return the smallest difference from the baseline that matters, or None if that is unknown."""
    part = evidence.sample
    return question.smallest.of(
        column.metric,
        evidence.found.baseline_mean,
        is_share=column.meaning.is_share or column.is_binary,
        is_bounded=all(((v >= 0) & (v <= 1)).all() for v in (part.values, part.baseline)),
    )


def judged(
    column: Column, evidence: Evidence, p: float | None, n_tests: int, question: Question
) -> Comparison:
    """Return the verdict with its cautions. `p` is adjusted for a family of `n_tests` tests."""
    found, part, meaning = evidence.found, evidence.sample, column.meaning
    least = smallest_effect_of(column, evidence, question)
    is_shifted = column.is_shifted(part)
    is_fact = is_shifted or column.are_facts(*evidence.labels)
    verdict = verdict_of(found, p, least, meaning.better, question.alpha, is_fact=is_fact)
    cautions = [missing_runs(evidence), *column.cautions_for(*evidence.labels)]
    if found.difference is not None and any(map(column.is_measured_once, evidence.labels)):
        verdict = Verdict.UNTESTED
        cautions.insert(0, MEASURED_ONCE)
    elif verdict in (*FINDINGS, Verdict.NO_DIFFERENCE, Verdict.EQUAL):
        claim = evidence if verdict in FINDINGS else replace(evidence, margin=least or 0.0)
        withheld = column.why_withheld(evidence) if verdict in FINDINGS else None
        if withheld or could_be_turned(claim):
            verdict = Verdict.INCOMPLETE
            cautions.append(withheld)
        else:
            cautions += column.doubts(claim)
    elif verdict == Verdict.UNTESTED and column.are_copies:
        cautions.append(ONLY_IF_EXACT)
    elif verdict == Verdict.UNTESTED:
        cautions.append(TOO_FEW_FOR_A_FACT if column.has_chance else COPIES)
    plan = settling = None
    if verdict == Verdict.TOO_FEW:
        plan = needed(found, least, question.alpha, n_tests)
        settling = to_settle(found, least, question.alpha, n_tests)
    runs_per_value = max(column.batch_sizes.get(label, 1) for label in evidence.labels)
    plan, settling = (n and round(n * runs_per_value) for n in (plan, settling))
    return Comparison(
        *evidence.labels,
        column.metric,
        found,
        part.n_undefined,
        p,
        least,
        plan,
        verdict,
        meaning,
        tuple(filter(None, cautions)),
        part,
        column.when,
        column.words,
        is_shifted=is_shifted,
        replicates_to_settle=settling,
    )

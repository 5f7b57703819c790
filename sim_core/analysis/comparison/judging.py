"""Decide the verdict on a point and its baseline in one metric, and what speaks against it.

A p-value assumes that the runs are independent, and that those with a value stand for all. Neither
need be true. So `judged` first gets the verdict of the test (`verdicts.verdict_of`), and then asks
whether that verdict can stand:

1. If all runs of a point share one measurement of time or memory, the verdict becomes `not tested`.
2. If missing runs could overturn it (`cautions.could_be_turned`), or if the difference only comes
   from runs that end early (`early_ends.py`), it becomes `too many missing runs`.
3. A verdict that stands gets the cautions of `Column.doubts`. They change no figure.
4. `too few replicates` gets an estimate of how many would do.

Steps 2 and 3 also apply to `equal` and `no difference shown`. These are claims too, namely that the
difference is below the smallest effect, and users act on them.

For example, the baseline's mean is 100, so the smallest effect is 5. With ten pairs:

    +8 ± 2                              higher
    +1 ± 2                              no difference shown
    +3 ± 6                              too few replicates
    +8 ± 2, and two runs have failed    too many missing runs

The last verdict is withdrawn because failures are rarely random: the runs that failed may be just
those in which the point does badly.
"""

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
from quorumlab.sim_core.analysis.comparison.differences import Family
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
    column: Column, evidence: Evidence, p: float | None, family: Family, question: Question
) -> Comparison:
    """Return the verdict with its cautions. `p` is adjusted for the tests of `family`."""
    found = evidence.found
    part = evidence.sample
    meaning = column.meaning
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
    plan = None
    settling = None
    if verdict == Verdict.TOO_FEW:
        plan = needed(found, least, question.alpha, family.n_main)
        settling = to_settle(found, least, question.alpha, family.n_main)
    # The estimates count measurements, but the user sets replicates, and several may share one.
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
        family_size=family.n_main if column.is_main else family.n_all,
    )

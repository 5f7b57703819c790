"""The `Answer` of a study and its `Statement`s, with the parts that all kinds of answer share.

A statement keeps its claim, its cautions and the points that it names apart. An output can
therefore stress or shorten a part without parsing the sentence. And `said_once` can see that two
statements have the same caution, and let the second one refer to the first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from quorumlab.sim_core.analysis.comparison.claims import (
    ONLY_IF_EXACT,
    Caution,
    Cautions,
    Claim,
    worded,
)
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.tornado import Tornado
from quorumlab.sim_core.analysis.comparison.tradeoffs import TradeOff
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict
from quorumlab.sim_core.system.machine import shell

CAUTION = "Caution:"


class Statement(NamedTuple):
    """A sentence of the answer."""

    claim: str
    caution: str = ""
    lead: str = ""
    """The start of the claim, which is worth stressing."""
    verdict: Verdict | None = None
    """The verdict, if the statement is a finding. A sole winner without a caution is `better`."""
    points: tuple[str, ...] = ()
    """The labels that the claim names, each once, in that order."""
    aside: str = ""
    """What stands in brackets at the end of the claim, and is best kept on one line."""
    reference: str = ""
    """The start of the aside, if that refers to an earlier caution."""
    cautions: Cautions = ()
    """The parts of `caution`, where they are known."""
    metric: str = ""
    """The outcome, if the statement says how that depends on the factors of a sweep."""

    @property
    def text(self) -> str:
        """The claim with its caution."""
        return f"{self.claim}. {CAUTION} {self.caution}" if self.caution else self.claim


@dataclass(frozen=True)
class Answer:
    """What a report says, the most important first."""

    heading: str
    statements: tuple[Statement, ...]
    notes: tuple[str, ...]
    """What is true of all statements, and what to ask next. Each is said once, below them."""
    legend: str = ""
    """The note among the `notes` that explains ± and p."""

    @property
    def texts(self) -> list[str]:
        """The statements as text."""
        return [statement.text for statement in self.statements]


def on_last_values(report: Report) -> Iterator[str]:
    """Say how to ask about the whole run, if the user has named a metric whose last value says little."""
    for outcome in report.suggestions[:1]:
        yield (
            f"{outcome.metric} stands for its last value. For {outcome.words}, "
            f"run compare with --metric {shell.quote(outcome.name)}"
        )


def stated(
    claim: Claim, cautions: Cautions = (), lead: str = "", verdict: Verdict | None = None
) -> Statement:
    """Return a claim with its cautions as a statement."""
    points = tuple(dict.fromkeys(claim.points))
    cautions = tuple(each for each in cautions if each != ONLY_IF_EXACT)
    return Statement(
        claim.text, worded(cautions), lead, verdict, points, claim.aside, cautions=cautions
    )


def of_tradeoff(found: TradeOff) -> list[Statement]:
    """Return the statements of a trade-off. Only the first one has its cautions."""
    return [stated(claim, () if n else found.cautions) for n, claim in enumerate(found.claims)]


def of_tornados(tornados: Iterable[Tornado]) -> list[Statement]:
    """Return a statement on the widest swing of each tornado."""
    return [stated(Claim(each.sentence), each.cautions) for each in tornados]


def of_ranking(ranking: Ranking) -> Statement:
    """Return the statement that names the best point."""
    is_clear = len(ranking.best) == 1 and not ranking.caution
    verdict = Verdict.BETTER if is_clear else None
    return stated(ranking.wording, ranking.cautions, ranking.lead, verdict)


def said_once(statements: Iterable[Statement]) -> Iterator[Statement]:
    """Yield the statements, with a short reference in place of a caution that was given before."""
    given: list[Cautions] = []
    for statement in statements:
        own = statement.cautions
        if not own or not any(_ends_with(earlier, own) for earlier in given):
            yield statement
        elif given[-1] == own:
            yield _referring(statement, "same caution")
        else:
            yield _referring(statement, "caution as above", own[0])
        given.append(own)


def _ends_with(cautions: Cautions, last: Cautions) -> bool:
    if not cautions:
        return False
    return cautions[-len(last) :] == last or _ends_with(cautions[-1].reasons, last)


def _referring(statement: Statement, reference: str, to: Caution | None = None) -> Statement:
    aside, named = (f"{reference}: {to.gist}", to.points) if to else (reference, ())
    claim = Claim(statement.claim, statement.points + named, aside)
    return stated(claim, (), statement.lead, statement.verdict)._replace(reference=reference)

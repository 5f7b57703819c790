"""The `Answer` of a study and its `Statement`s, with the parts that all kinds of answer share.

A statement stores its claim, its cautions and the points that it names separately. An output can
therefore emphasize or shorten a part without parsing the sentence. `said_once` can also detect that
two statements have the same caution, and make the second refer to the first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from quorumlab.sim_core.inference.claims import (
    ONLY_IF_EXACT,
    Caution,
    Cautions,
    Claim,
    worded,
)
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.inference.ranking import Ranking
from quorumlab.sim_core.inference.verdicts import Verdict
from quorumlab.sim_core.system.machine import shell

if TYPE_CHECKING:
    from quorumlab.sim_core.inference.tornado import Tornado
    from quorumlab.sim_core.inference.tradeoffs import TradeOff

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
    """The text in brackets at the end of the claim, which is best kept on one line."""
    reference: str = ""
    """The start of the aside, if that refers to an earlier caution."""
    cautions: Cautions = ()
    """The parts of `caution`, where they are known."""
    metric: str = ""
    """The outcome, if the statement describes its dependence on the factors of a sweep."""

    @property
    def text(self) -> str:
        """The claim with its caution."""
        return f"{self.claim}. {CAUTION} {self.caution}" if self.caution else self.claim


@dataclass(frozen=True)
class Answer:
    """The statements of a report, the most important first."""

    heading: str
    statements: tuple[Statement, ...]
    notes: tuple[str, ...]
    """Notes that apply to all statements, and suggested next steps. Each appears once, below."""
    legend: str = ""
    """The note among the `notes` that explains ± and p."""

    @property
    def texts(self) -> list[str]:
        """The statements as text."""
        return [statement.text for statement in self.statements]


def on_last_values(report: Report) -> Iterator[str]:
    """Explain how to ask about the whole run, if a named metric's last value says little."""
    for outcome in report.suggestions[:1]:
        yield (
            f"{outcome.metric} stands for its last value. For {outcome.words}, "
            f"run compare with --metric {shell.quote(outcome.name)}"
        )


def stated(
    claim: Claim, cautions: Cautions = (), lead: str = "", verdict: Verdict | None = None
) -> Statement:
    """Return a claim with its cautions as a statement.

    Args:
        claim: The sentence without its cautions.
        cautions: The reasons to doubt the claim. `ONLY_IF_EXACT` is left out.
        lead: The start of the claim, which outputs may emphasize.
        verdict: The verdict, if the claim is a finding.
    """
    points = tuple(dict.fromkeys(claim.points))
    cautions = tuple(caution for caution in cautions if caution != ONLY_IF_EXACT)
    return Statement(
        claim.text, worded(cautions), lead, verdict, points, claim.aside, cautions=cautions
    )


def of_tradeoff(found: TradeOff) -> list[Statement]:
    """Return the statements of a trade-off. Only the first one has its cautions."""
    return [
        stated(claim, () if index else found.cautions) for index, claim in enumerate(found.claims)
    ]


def of_tornados(tornados: Iterable[Tornado]) -> list[Statement]:
    """Return a statement on the widest swing of each tornado."""
    return [stated(Claim(tornado.sentence), tornado.cautions) for tornado in tornados]


def of_ranking(ranking: Ranking) -> Statement:
    """Return the statement that names the best point."""
    is_clear = len(ranking.best) == 1 and not ranking.caution
    verdict = Verdict.BETTER if is_clear else None
    return stated(ranking.wording, ranking.cautions, ranking.lead, verdict)


def said_once(statements: Iterable[Statement]) -> Iterator[Statement]:
    """Yield the statements, with a short reference in place of a caution that was given before."""
    given: list[Cautions] = []
    for statement in statements:
        cautions = statement.cautions
        if not cautions or not any(_ends_with(earlier, cautions) for earlier in given):
            yield statement
        elif given[-1] == cautions:
            yield _referring(statement, "same caution")
        else:
            yield _referring(statement, "caution as above", cautions[0])
        given.append(cautions)


def _ends_with(cautions: Cautions, last: Cautions) -> bool:
    if not cautions:
        return False
    return cautions[-len(last) :] == last or _ends_with(cautions[-1].reasons, last)


def _referring(statement: Statement, reference: str, to: Caution | None = None) -> Statement:
    aside, named = (f"{reference}: {to.gist}", to.points) if to else (reference, ())
    claim = Claim(statement.claim, statement.points + named, aside)
    return stated(claim, (), statement.lead, statement.verdict)._replace(reference=reference)

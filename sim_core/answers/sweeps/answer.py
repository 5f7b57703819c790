"""Choose the sentences of a sweep's answer. `sentences.py` provides their wording.

Missing runs come first, because they limit all later statements. Then each outcome with a finding
gets a sentence, in the order of the outcomes and not of their p-values. If the study has figures,
only their outcomes and those that the user has named get one, as the figures show them
(`as_drawn.py`). A model may have dozens of
outcomes, so the sentences become brief after `ROOM_FOR_DETAILS` characters, and end after `ROOM`.
The remaining outcomes are only named. Characters are counted with labels for points, so that the
choice is the same for all `Names`.

`answers/answer.py` uses this if the report is about a sweep (`Report.is_sweep`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from quorumlab.sim_core.answers.comparisons.cautions import caveats_of, on_few_replicates
from quorumlab.sim_core.answers.comparisons.rankings import of_ranking, ranking_sentence
from quorumlab.sim_core.answers.comparisons.tradeoffs import of_tradeoff
from quorumlab.sim_core.answers.comparisons.verdicts import AT_LAST_STEP, when
from quorumlab.sim_core.answers.further import on_last_values
from quorumlab.sim_core.answers.names import PLAIN, Names
from quorumlab.sim_core.answers.statements import (
    Answer,
    Caveat,
    Claim,
    Clauses,
    Statement,
    followed,
    preceded,
    said_once,
    stated,
    text_of,
)
from quorumlab.sim_core.answers.sweeps import sentences
from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.inference.ranking import Ranking
from quorumlab.sim_core.inference.sweeps.effect import FEW_SEEDS, Response, Sweep, View
from quorumlab.sim_core.text.formatting import some

BRACKETS = "Brackets give {}, by default at the lowest and highest value of a factor."
# The maximum number of outcomes that get a sentence, and the number of characters after which no
# further outcome gets one.
MAX_RESPONSES = 8
ROOM = 900
MAX_VIEWS = 4
"""The maximum number of sentences on one outcome, if several figures show it."""

ROOM_FOR_DETAILS = 400
"""After this many characters, sentences are brief."""
FEW_RUNS = 20
"""Up to this many replicates, the shares of two outcomes are called rough."""


def answer_of_sweep(
    report: Report, sweep: Sweep, further: Sequence[Statement], names: Names
) -> Answer:
    """Return the missing runs, then each outcome's dependence on the factors, with a best point."""
    statements = [Statement(text) for text in sentences.on_gaps(sweep, names)]
    length = sum(map(len, sentences.on_gaps(sweep, PLAIN)))
    rankings = {ranking.metric: ranking for ranking in report.rankings}
    shown = {response.metric for response in sweep.shown}
    with_findings = [
        response
        for response in sweep.responses
        if (response.has_finding and not response.repeats and response.column.is_told)
        or report.views_of(response)
    ]
    shown |= {view.response.metric for view in report.views}
    with_findings.sort(key=lambda response: response.metric not in shown)
    # "At the last step" goes into the heading, unless some outcomes are about the whole run.
    is_mixed = any(response.column.is_derived for response in (*sweep.shown, *with_findings))
    reported: list[Response] = []
    is_ranked = False
    has_groups = False
    for response in with_findings:
        is_full = len(reported) >= MAX_RESPONSES or length > ROOM
        # If only one outcome is left, it gets its sentence in place of a line that names it.
        if is_full and response is not with_findings[-1]:
            break
        reported.append(response)
        ranking = rankings.get(response.metric)
        step = when(response.column) if is_mixed else ""
        is_brief = length > ROOM_FOR_DETAILS
        views = report.views_of(response)
        of_curves: list[Statement] = []
        if ranking and response.column.drawing:
            from quorumlab.sim_core.answers.sweeps.best import on_best_curve

            of_curves = on_best_curve(sweep, response, ranking, names)
        for view in views[:MAX_VIEWS]:
            statements.append(of_view(view, step, names, is_brief=is_brief))
            length += len(of_view(view, step, PLAIN, is_brief=is_brief).text)
        if response.has_sentence and not views:
            clauses = sentences.on_response(sweep, response, step, is_brief=is_brief)
            best = ranking if is_ranked and not of_curves else None
            statements.append(of_response(sweep, response, clauses, names, best))
            length += len(of_response(sweep, response, clauses, PLAIN, best).text)
        is_sliced = bool(views) and all(view.where for view in views)
        if response.groups and not is_sliced and not (has_groups and response.shown):
            text = sentences.on_groups(sweep, response)
            has_groups = True
            statements.append(Statement(text, lead=response.column.words))
            length += len(text)
        if ranking and (views or of_curves or not is_ranked):
            statements += of_curves or [of_ranking(ranking, names)]
            length += len(ranking_sentence(ranking))
            is_ranked = True
    omitted = [
        response
        for response in sweep.responses
        if all(response is not other for other in reported)
        and (response.column.is_told or (response.has_finding and not response.repeats))
    ]
    statements += map(Statement, sentences.on_the_rest(sweep, omitted, is_first=not reported))
    statements += map(Statement, sentences.on_lone_points(sweep, names))
    unaffected = (response.column for response in omitted if not response.has_finding)
    statements += _read_too_late(unaffected, names)
    if report.rankings and not is_ranked:
        statements.append(of_ranking(report.rankings[0], names))
    statements += of_tradeoff(report.tradeoff, names)[:1] if report.tradeoff else []
    factors = [sweep.layout.factors[axis].short_name for axis in sweep.layout.order_of_sweep]
    causes = some(factors) if len(factors) < 4 else f"the {len(factors)} factors"
    step = AT_LAST_STEP if report.outcomes.have_last_values and not is_mixed else ""
    legend = ""
    quoted = [*reported, *(view.response for view in report.views)]
    if sweep.layout.is_grid and any(response.shown for response in quoted):
        has_estimates = any(response.column.is_estimate for response in quoted)
        legend = BRACKETS.format("the values of the figures" if has_estimates else "means")
    on_lead = _notes_on_sweep(leading_view(report, sweep).sweep)
    notes = tuple(filter(None, [*on_lead, *on_last_values(report), legend]))
    heading = f"How do the results{step} depend on {causes}?"
    return Answer(heading, (*said_once(statements), *further), notes, legend)


def leading_view(report: Report, sweep: Sweep) -> View:
    """Return what the first table shows: the first outcome as its figure has it, or else the sweep."""
    for response in sweep.responses:
        if views := report.views_of(response):
            is_whole = not (views[0].where or views[0].response.column.is_estimate)
            return View(sweep) if is_whole else views[0]
        if response is sweep.lead:
            break
    return View(sweep)


def of_view(view: View, step: str, names: Names, *, is_brief: bool = False) -> Statement:
    """Return the sentence on an outcome as a figure shows it. No table of shapes can replace it."""
    clauses = sentences.on_response(view.sweep, view.response, step, is_brief=is_brief)
    lead = view.response.column.words
    if view.where:
        clauses = preceded(f"where {view.where},", clauses)
        lead = f"where {view.where}, {lead}"
    return of_response(view.sweep, view.response, clauses, names)._replace(lead=lead, metric="")


def _read_too_late(columns: Iterable[Column], names: Names) -> list[Statement]:
    """Return a caution for the first metric that seems unaffected, but may have been reset."""
    for column in columns:
        for label in column.finite:
            cautions = column.reading_cautions(label)
            if cautions:
                return [
                    stated(
                        Claim(f"{column.metric} is read at the end of the run"),
                        caveats_of(cautions, names),
                    )
                ]
    return []


def of_response(
    sweep: Sweep, response: Response, clauses: Clauses, names: Names, ranking: Ranking | None = None
) -> Statement:
    """Return the sentence on an outcome with its cautions.

    Args:
        sweep: The analysed sweep.
        response: The effects on the outcome.
        clauses: The sentence without its cautions.
        names: The words for points.
        ranking: If given, the sentence also names the best point of this ranking.
    """
    cautions = [
        caution for effect in response.shown for caution in caveats_of(effect.cautions, names)
    ]
    cautions = list({caution.gist: caution for caution in reversed(cautions)}.values())[::-1]
    undefined = sentences.on_undefined(sweep.layout, response, names)
    if undefined:
        cautions.insert(0, Caveat(undefined))
    points: tuple[str, ...] = ()
    if ranking is not None:
        leader = ranking.standings[0].label
        n_more = len(ranking.best) - 1
        others = ""
        if n_more > 1:
            others = f", or one of {n_more:,} others"
        elif n_more == 1:
            others = f" or {names.mention(ranking.best[-1])}"
        clauses = followed(clauses, f". Best: {names.mention(leader)}{others}")
        points = (leader,)
        if not n_more:
            cautions += [Caveat(caveat.gist) for caveat in caveats_of(ranking.cautions, names)]
    statement = stated(Claim(text_of(clauses), points), cautions, response.column.words)
    return statement._replace(metric=response.metric, clauses=clauses, n_claims=len(clauses))


def _notes_on_sweep(sweep: Sweep) -> Iterator[str]:
    first = sweep.lead
    column = first.column
    sizes = sorted(map(len, first.column.finite.values()))
    yield from sentences.on_fit(first)
    layout = sweep.layout
    if layout.is_grid and not layout.is_complete:
        yield "Each claim compares only points that differ in that factor alone."
        pairs = zip(layout.factors, layout.blocks, strict=True)
        unknown = [factor.short_name for factor, blocks in pairs if not blocks]
        if unknown:
            yield f"To learn the effect of {some(unknown)}, add a point that differs from another in nothing else."
    if any(response.unconfirmed for response in sweep.responses):
        if sizes[-1] <= FEW_SEEDS:
            yield "So few replicates can confirm little. Run 30, which is the default."
        else:
            yield "Unconfirmed: significant by itself, but not among all tests. More replicates can settle it."
        return
    if column.is_exact or column.are_copies or not sweep.layout.is_grid:
        return
    median_size = sizes[(len(sizes) - 1) // 2]
    if median_size == 1:
        yield "With one run of each point, nothing is tested. These shapes may owe something to chance."
    elif first.groups and median_size <= FEW_RUNS:
        yield f"With {median_size:,} replicates, the shares of the two outcomes are rough. For better ones, run 100."
    elif not first.shown and not all(effect.is_small or effect.is_zero for effect in first.effects):
        runs = (
            f"{median_size:,} replicates"
            if sizes[0] == sizes[-1]
            else f"about {median_size:,} results a point"
        )
        yield f"An effect can hide in the noise of {runs}. Four times as many halve the noise."
        yield from sentences.on_nearest(sweep)
    elif any(effect.p is not None for effect in first.shown) and not column.batch_sizes:
        yield from on_few_replicates([median_size])

"""Try the figures of one seed."""

import traceback
from contextlib import chdir
from dataclasses import dataclass

from quorumlab.sim_core.errors import UserError
from tests.support.figure_oracle.artists.reader import read_figure
from tests.support.figure_oracle.by_hand import run_by_hand
from tests.support.figure_oracle.defaults import judge_default
from tests.support.figure_oracle.descriptions import draw_descriptions
from tests.support.figure_oracle.expected import BARE_LIST, NO_VALUES, expectations
from tests.support.figure_oracle.fields import Description
from tests.support.figure_oracle.finite import finite
from tests.support.figure_oracle.functions import judge_function
from tests.support.figure_oracle.glossary import Glossary
from tests.support.figure_oracle.judging import Mismatch, judge, judge_reading
from tests.support.figure_oracle.picture import Unreadable
from tests.support.figure_oracle.source_data import judge_csv
from tests.support.figure_oracle.studies import Study, draw_study
from tests.support.figure_oracle.svg.reader import read_svg
from tests.support.figure_oracle.through_quorumlab import (
    draw_figure,
    draw_svg,
    run_study,
    write_csv,
)

MISMATCHES_PER_RULE = 2
LIBRARIES = {
    "Altair": (draw_svg, read_svg),
    "Matplotlib": (draw_figure, lambda drawn, glossary: read_figure(*drawn, glossary)),
}
"""The functions that draw and read each library's picture."""


@dataclass(frozen=True)
class Verdict:
    study: Study
    number: int
    description: Description
    mismatches: list
    drawn: dict
    """What each library has drawn. Empty if the figure was refused."""

    def __str__(self):
        lines = [f"seed {self.study.seed}, figure {self.number}: {self.description}"]
        for rule in dict.fromkeys(mismatch.rule for mismatch in self.mismatches):
            details = [mismatch.detail for mismatch in self.mismatches if mismatch.rule == rule]
            lines += [
                f"  {rule} ({len(details)}): {each}" for each in details[:MISMATCHES_PER_RULE]
            ]
        return "\n".join(lines)


def try_study(seed, folder, *, numbers=None, with_csv=True):
    """Return a verdict on each figure of a seed, or on those with these numbers."""
    study = draw_study(seed)
    cells = run_by_hand(study)
    descriptions = draw_descriptions(study, cells)
    with chdir(folder):
        results = run_study(study, folder)
        verdicts = [
            Verdict(study, number, each, *_try(study, cells, each, results, folder, with_csv))
            for number, each in enumerate(descriptions)
            if numbers is None or number in numbers
        ]
        first = next((verdict for verdict in verdicts if "Altair" in verdict.drawn), None)
        if first and draw_svg(results, first.description) != first.drawn["Altair"]:
            first.mismatches.append(Mismatch("depends on earlier figures", "it differs afterwards"))
        number = len(descriptions)
        if seed % 3 == 0 if numbers is None else number in numbers:
            mismatches = judge_function(seed, folder)
            function = Description(y=("figures.py:bars",))
            verdicts.append(Verdict(study, number, function, mismatches, {"function": None}))
    return verdicts


def _try(study, cells, description, results, folder, with_csv):
    """Return the mismatches, and what each library has drawn. All must meet the same expectation."""
    drawn = {}
    refusals = {}
    for library, (draw, _) in LIBRARIES.items():
        try:
            drawn[library] = draw(results, description)
        except UserError as error:
            refusals[library] = str(error)
        except Exception:  # noqa: BLE001 (the other figures go on)
            return [Mismatch(f"{library}: crash", traceback.format_exc(limit=-3))], drawn
    written = write_csv(description, folder) if with_csv and drawn and description.y else None

    def mismatches_with(expected):
        for library in LIBRARIES:
            if library in drawn:
                found = judge_drawn(library, drawn[library], study, cells, description, expected)
            else:
                found = _judge_refusal(refusals[library], expected and expected.layout.may_refuse)
            yield from (Mismatch(f"{library}: {rule}", detail) for rule, detail in found)
        if written and not expected.layout.must_refuse:
            text, errors = written
            yield from judge_csv(text, expected) if text else [Mismatch("CSV: not written", errors)]

    allowed = expectations(study, cells, description) if description.y else [None]
    return min((list(mismatches_with(expected)) for expected in allowed), key=len), drawn


def judge_drawn(library, drawn, study, cells, description, expected):
    """Return the mismatches of one library's picture. The default figure has no `expected`."""
    if expected and expected.layout.must_refuse:
        return [Mismatch("not refused", expected.layout.may_refuse)]
    expected = expected and finite(expected)
    glossary = Glossary(study, description)
    try:
        picture = LIBRARIES[library][1](drawn, glossary)
    except Unreadable as error:
        return [Mismatch("unreadable", str(error))]
    found = judge_reading(picture, expected) + [Mismatch(*flaw) for flaw in glossary.flaws()]
    return found + (judge(picture, expected) if expected else judge_default(picture, study, cells))


def _judge_refusal(message, reason):
    """Advice names a field that the user could change. Without any value, no field would help."""
    if not reason:
        return [Mismatch("refused", message)]
    fields = ("where", "facet", "color", "relative_to", "control", "estimator")
    if reason == BARE_LIST:
        fields = (*fields, "each(")
    if reason == NO_VALUES or any(name in message for name in fields):
        return []
    return [Mismatch("no advice", f"{reason}, but the error is: {message}")]

"""Try the figures of one seed."""

import traceback
from contextlib import chdir
from dataclasses import dataclass

from quorumlab.sim_core.errors import UserError
from tests.support.figure_oracle.by_hand import run_by_hand
from tests.support.figure_oracle.defaults import judge_default
from tests.support.figure_oracle.descriptions import Description, draw_descriptions
from tests.support.figure_oracle.expected import NO_VALUES, expect
from tests.support.figure_oracle.judging import Mismatch, judge, judge_reading
from tests.support.figure_oracle.picture import Unreadable
from tests.support.figure_oracle.source_data import judge_csv
from tests.support.figure_oracle.studies import Study, draw_study
from tests.support.figure_oracle.svg.reader import read_svg
from tests.support.figure_oracle.through_quorumlab import draw_svg, run_study, write_csv

MISMATCHES_PER_RULE = 2


@dataclass(frozen=True)
class Verdict:
    study: Study
    number: int
    description: Description
    mismatches: list
    svg: str = ""
    """Empty if the figure was refused."""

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
    with chdir(folder):
        results = run_study(study, folder)
        verdicts = [
            Verdict(study, number, each, *_try(study, cells, each, results, folder, with_csv))
            for number, each in enumerate(draw_descriptions(study, cells))
            if numbers is None or number in numbers
        ]
        first = next((verdict for verdict in verdicts if verdict.svg), None)
        if first and draw_svg(results, first.description) != first.svg:
            first.mismatches.append(Mismatch("depends on earlier figures", "it differs afterwards"))
    return verdicts


def _try(study, cells, description, results, folder, with_csv):
    expected = expect(study, cells, description) if description.y else None
    try:
        svg = draw_svg(results, description)
    except UserError as error:
        if expected and expected.layout.may_refuse:
            return _judge_refusal(str(error), expected.layout.may_refuse), ""
        return [Mismatch("refused", str(error))], ""
    except Exception:  # noqa: BLE001 (the other figures go on)
        return [Mismatch("crash", traceback.format_exc(limit=-3))], ""
    if expected and expected.layout.must_refuse:
        return [Mismatch("not refused", expected.layout.may_refuse)], svg
    try:
        picture = read_svg(svg)
    except Unreadable as error:
        return [Mismatch("unreadable", str(error))], svg
    mismatches = judge_reading(picture)
    if expected is None:
        return mismatches + judge_default(picture, study, cells), svg
    mismatches += judge(picture, expected)
    if with_csv:
        text, errors = write_csv(description, folder)
        mismatches += judge_csv(text, expected) if text else [Mismatch("CSV: not written", errors)]
    return mismatches, svg


def _judge_refusal(message, reason):
    """Advice names a field that the user could change. Without any value, no field would help."""
    fields = ("where", "facet", "color", "relative_to", "control")
    if reason == NO_VALUES or any(name in message for name in fields):
        return []
    return [Mismatch("no advice", f"{reason}, but the error is: {message}")]

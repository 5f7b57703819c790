"""The answer of a comparison as Markdown, for Prefect and MLflow."""

from __future__ import annotations

from quorumlab.sim_core.analysis.calibration.findings import Calibration
from quorumlab.sim_core.analysis.comparison.answer import answer_of
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.text.escaping import for_markdown


def answer_in_markdown(report: Report, title: str = "# {}") -> str:
    """Return a heading in the format `title`, a list of statements, and a paragraph for each note."""
    answer = answer_of(report)
    statements = "\n".join(f"- {for_markdown(text)}" for text in answer.texts)
    heading = title.format(for_markdown(answer.heading))
    return "\n\n".join([heading, statements, *map(for_markdown, answer.notes)])


def calibration_in_markdown(found: Calibration, title: str = "# {}") -> str:
    """Return a heading in the format `title`, the estimates, the warnings and the method."""
    statements = "\n".join(f"- {for_markdown(text)}" for text in found.statements)
    warnings = [f"**Warning:** {for_markdown(text)}" for text in found.warnings]
    heading = title.format(for_markdown(found.heading))
    return "\n\n".join([heading, statements, *warnings, for_markdown(found.method)])

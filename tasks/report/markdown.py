"""An answer as Markdown, for Prefect and MLflow."""

from __future__ import annotations

from quorumlab.sim_core.analysis.comparison.answer import Answer, answer_of
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.text.escaping import for_markdown


def answer_in_markdown(found: Report | Answer, title: str = "# {}") -> str:
    """Return a heading in the format `title`, a list of statements, and a paragraph for each note."""
    answer = found if isinstance(found, Answer) else answer_of(found)
    statements = "\n".join(f"- {for_markdown(text)}" for text in answer.texts)
    heading = title.format(for_markdown(answer.heading))
    return "\n\n".join([heading, statements, *map(for_markdown, answer.notes)])

"""Progress and results as artifacts in Prefect's UI."""

from __future__ import annotations

import base64
import contextvars
import json
import logging
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import httpx
from prefect.artifacts import create_progress_artifact, update_progress_artifact

from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent, probability
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.errors import PrefectUnseen
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.runs.activity import Activity
from quorumlab.sim_core.text.escaping import for_markdown
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.prefect.answer_artifact import PROGRESS, keep_for_programs, show_answer
from quorumlab.tasks.report.markdown import findings_in_markdown
from quorumlab.tasks.report.study_figures import captions_in

LOG = logging.getLogger("quorumlab")
UPDATE_SECONDS = 3.0
CLOSE_SECONDS = 5.0
MAX_FIGURES = 6
MAX_VERDICTS = 500
MAX_FIGURE_BYTES = 500_000
MAX_SENTENCES = 20
MAX_PROBLEMS = 200
MAX_COLUMNS = 4
"""With at most this many points, each point is a column of the results table instead of a row."""
MIN_LINE_SECONDS = 10.0
"""Minimum time between two progress lines in the log."""
MAX_LINE_SECONDS = 600.0
"""Maximum time between two progress lines in the log."""
MAX_ROWS = 50
"""Maximum number of rows in a table in the answer."""
TOO_WIDE = ("in words", "variance saved")
"""Columns of the verdict table that are omitted from the answer for lack of space."""
MAX_EXECUTING = 20


class ProgressArtifact:
    """A progress bar in Prefect's UI, updated every few seconds by a thread."""

    def __init__(self, total_steps: int, log: Log = LOG) -> None:
        self._total = max(total_steps, 1)
        self._log = log
        self._percent = 0.0
        self._description = ""
        self._began = time.monotonic()
        self._next_line = MIN_LINE_SECONDS
        self._has_steps = False
        self._closed = threading.Event()
        run = contextvars.copy_context().run
        self._thread = threading.Thread(target=run, args=(self._send,), daemon=True)
        self._thread.start()

    def show(self, done_steps: int, total_steps: int | None = None) -> None:
        """Show the number of committed steps. A new round may pass a new total."""
        self._total = total_steps or self._total
        self._percent = float(100 * min(done_steps, self._total) // self._total)
        if done_steps and not self._has_steps:  # log the first steps immediately
            self._has_steps = True
            self._next_line = 0.0

    def describe(self, activity: Activity, n_failed: int) -> None:
        """Show the executing runs next to the bar, and log a summary periodically.

        The log is the first tab that the flow run's page shows.
        """
        summary = f"{n_failed:,} failed, {activity}" if n_failed else str(activity)
        runs = (
            f"run {execution.run_keys[0][:12]} {execution}"
            for execution in activity.executing[:MAX_EXECUTING]
        )
        self._description = "\n".join([summary, "", *(f"- {for_markdown(run)}" for run in runs)])
        if (seconds := time.monotonic() - self._began) >= self._next_line:
            self._next_line = seconds + min(max(seconds, MIN_LINE_SECONDS), MAX_LINE_SECONDS)
            self._log.info("%.0f %% of the steps are done; %s", self._percent, summary)

    def close(self) -> None:
        """Send the final value, unless the server takes too long."""
        self._description = self._description and "No run is executing any more."
        self._closed.set()
        self._thread.join(CLOSE_SECONDS)

    def _send(self) -> None:
        artifact: Any = None
        shown = (-1.0, "")
        is_last = False
        while not is_last:
            is_last = self._closed.is_set()
            percent = self._percent
            text = self._description
            try:
                if artifact is None:
                    artifact = create_progress_artifact(percent, key=PROGRESS)
                elif (percent, text) != shown:
                    update_progress_artifact(artifact, percent, text or None)
            except httpx.HTTPError as error:
                self._log.warning("%s", PrefectUnseen(what="progress", reason=repr(error)))
            except RuntimeError:  # the server took too long: the flow's client has been closed
                if not self._closed.is_set():
                    raise
            shown = percent, text
            self._closed.wait(UPDATE_SECONDS)


def show_outcome(outcome: Outcome, log: Log = LOG, links: Mapping[str, str] | None = None) -> None:
    """Show the answer as an artifact, and in the log, which is the flow run's first tab.

    The artifact also contains the tables and the links. `links` maps each link's title to its URL.
    A script can also fetch each part of the answer from Prefect by its artifact key.

    Raises:
        httpx.HTTPError: the server does not respond.
    """
    name = outcome.name
    counts = outcome.counts
    warnings = outcome.warnings[:MAX_SENTENCES]
    count = f"{counts['finished']} of {counts['planned']} runs finished, {counts['reused']} reused"
    headline = count
    if (answer := outcome.answer) is not None:
        lines = [*(f"- {text}" for text in answer.texts), *(f"Warning: {t}" for t in warnings)]
        log.info("%s", "\n".join([answer.heading, *lines]))
        headline = for_markdown(next(iter(answer.texts), count))
        best = findings_in_markdown(outcome.conclusion, figure=inline_figure(outcome))
        keep_for_programs("best", best, f"{name}: {headline}")
    findings_markdown = findings_in_markdown(
        outcome.conclusion, "## {}", inline_figure(outcome), _caption(outcome, outcome.figure)
    )
    if warnings:
        text = "\n".join(["# Warnings", *(f"- {for_markdown(warning)}" for warning in warnings)])
        keep_for_programs("warnings", text, f"{name}: warnings about the results")
    if outcome.effort.executor:
        count += f". Simulated by {outcome.effort.executor}"
    parts = [f"# {name}", f"{count}.", findings_markdown, *_further_figures(outcome)]
    if lost := [record for record in outcome.results.records if record.state != "finished"]:
        problems = _problems(lost[:MAX_PROBLEMS])
        text = "\n".join(["# Runs without a result", *problems])
        keep_for_programs("problems", text, "Runs that did not finish")
        parts += ["## Runs without a result", "\n".join(problems[:MAX_SENTENCES])]
        parts += _left_out(len(lost) - MAX_SENTENCES)
    link_lines = [f"- [{title}]({address})" for title, address in (links or {}).items()]
    link_lines.append(f"- `experiments/{name}/report.html` in the workspace")
    parts.append("\n".join(link_lines))
    keep_for_programs("summary", "\n\n".join(filter(None, parts)))
    for key, title, rows in _tables(outcome.conclusion):
        keep_for_programs(key, json.dumps(rows), f"{name}: {title}")
        parts += [f"### {title[:1].upper()}{title[1:]}", _as_table(rows[:MAX_ROWS])]
        parts += _left_out(len(rows) - MAX_ROWS)
    show_answer("\n\n".join(filter(None, parts)), f"**Answer:** {headline}")


def inline_figure(outcome: Outcome) -> str:
    """Return the answer's chart as a data URL, because Prefect does not serve files."""
    return "" if outcome.figure is None else _as_data_url(outcome.figure)


def _as_data_url(picture: Path) -> str:
    if not picture.is_file() or picture.stat().st_size > MAX_FIGURE_BYTES:
        return ""
    return f"data:image/png;base64,{base64.b64encode(picture.read_bytes()).decode()}"


def _further_figures(outcome: Outcome) -> Iterator[str]:
    """Yield Markdown for the first few figures of a study, other than the answer's figure.

    The number is limited because Prefect stores the whole artifact, including its images.
    """
    for name in outcome.conclusion.figure_files[1:MAX_FIGURES] if outcome.folder else ():
        picture = Path(outcome.folder or "", name)
        address = _as_data_url(picture)
        if address:
            yield f"![{for_markdown(picture.stem)}]({address})"
            yield for_markdown(_caption(outcome, picture))


def _caption(outcome: Outcome, picture: Path | None) -> str:
    if picture is None or outcome.folder is None or not outcome.conclusion.figure_files:
        return ""
    return captions_in(outcome.folder).get(picture.stem, "")


def _tables(findings: Findings) -> Iterator[tuple[str, str, list[dict[str, str]]]]:
    """Yield the key, the title and the rows of each table, in Markdown."""
    for number, table in enumerate(findings.overview, 1):
        key = "results" if number == 1 else f"results-{number}"
        yield key, for_markdown(table.title), _as_markdown(table_rows(table))
    comparison = findings.comparison
    if comparison is not None and comparison.comparisons:
        title = f"points compared with {for_markdown(comparison.baseline)}"
        yield "verdicts", title, _as_markdown(verdict_rows(comparison.of_outcomes))


def _problems(records: Sequence[RunRecord]) -> list[str]:
    return [
        f"- `{r.run_id[:12]}` ({for_markdown(r.label)}, replicate {r.replicate}): **{r.state}**, {for_markdown(r.error or '')}"
        for r in records
    ]


def _left_out(n_rows: int) -> list[str]:
    return [f"{n_rows:,} more are left out here."] if n_rows > 0 else []


def _as_table(rows: list[dict[str, str]]) -> str:
    if not rows:
        return ""
    heads = [head for head in rows[0] if head not in TOO_WIDE]
    lines = [map(for_markdown, heads), ["---"] * len(heads)]
    lines += [[row[head] for head in heads] for row in rows]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def _as_markdown(rows: list[dict[str, str]]) -> list[dict[str, str]]:
    """Escape the cells of a table for Markdown."""
    return [{heading: for_markdown(cell) for heading, cell in row.items()} for row in rows]


def table_rows(table: ReportTable) -> list[dict[str, str]]:
    """Return a table's rows as dicts keyed by heading.

    Prefect's page has space for about five columns of numbers.
    """
    if table.columns_are and len(table.rows) <= MAX_COLUMNS:
        table = table.turned()
    heads = []
    for index, head in enumerate(table.heads):  # headings become keys, so duplicates are numbered
        n_before = table.heads[:index].count(head)
        heads.append(f"{head} ({n_before + 1})" if n_before else head)
    return [dict(zip(heads, [row.name, *row.cells], strict=True)) for row in table.rows]


def verdict_rows(comparison: Report) -> list[dict[str, str]]:
    """Return a row per comparison, most significant first."""
    others = [c for c in comparison.comparisons if not c.is_finding]
    return [
        {
            "verdict": f"{c.verdict} (caution)" if c.caution else str(c.verdict),
            "point": c.point,
            "metric": c.metric,
            "difference": c.amount,
            **(
                {"p (Holm)": "none needed" if c.is_fact else probability(c.p_adjusted)}
                if comparison.uncertainty is None
                else {"draws that agree": percent(c.chance or 0.0)}
            ),
            "in words": c.sentence,
            "variance saved": c.saved,
        }
        for c in [*comparison.findings, *others][:MAX_VERDICTS]
    ]

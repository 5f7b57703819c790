"""Show the report of an experiment in a page. It is made from the ledger, and never read from a file."""

from __future__ import annotations

import time
from collections.abc import Hashable
from functools import partial

import streamlit as st
from sqlalchemy.exc import DBAPIError

from quorumlab.dashboard.components import workspace
from quorumlab.dashboard.pacing import Pacer
from quorumlab.dashboard.queries import open_ledger
from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.text.durations import in_units
from quorumlab.sim_core.text.escaping import for_markdown
from quorumlab.tasks.history.night_pages import verdict_in
from quorumlab.tasks.history.night_verdict import FILE
from quorumlab.tasks.report.files.result_folder import PAGE
from quorumlab.tasks.report.so_far import SoFar

MAX_RUNS = 100_000
HEIGHT = 1_000
PACER = Pacer()


def has_few_runs(n_runs: int) -> bool:
    """Return whether a page can analyse so many runs. If not, say what to do instead."""
    if n_runs > MAX_RUNS:
        st.info(
            f"{n_runs:,} runs are too many for a page. Use quorumlab compare, or open report.html."
        )
    return n_runs <= MAX_RUNS


def paced_report(name: str, version: Hashable, *, is_running: bool) -> None:
    """Show the report of an experiment. While that runs, the report is made only as often as is cheap."""
    place = workspace()
    # An experiment's state is final before its figures and its verdict are written.
    files = [place.experiment(name) / each for each in (PAGE, FILE)]
    times = tuple(file.stat().st_mtime_ns for file in files if file.is_file())
    compute = partial(_page_of, name)
    try:
        kept = PACER.get((place.folder, name), (version, times), compute, may_wait=is_running)
    except (QuorumlabError, DBAPIError, OSError) as error:
        st.error(for_markdown(str(error)), icon=":material/error:")
        return
    show_page(kept.answer, f"Report of {name}")
    if is_running and (wait := kept.due_at - time.time()) > 0:
        st.caption(
            f"The next report is due in {in_units(wait)}, so that the runs are not slowed down."
        )


def show_page(page: str, title: str) -> None:
    """Show a page that quorumlab has just made."""
    # Within a frame, a link to a part of the page would start from the dashboard's address.
    st.iframe(
        page.replace(' href="#warnings"', ' href="about:srcdoc#warnings"'), height=HEIGHT, alt=title
    )


def _page_of(name: str) -> str:
    with open_ledger(workspace().folder) as ledger:
        return SoFar(ledger, name).page(verdict_in(workspace().experiment(name)))

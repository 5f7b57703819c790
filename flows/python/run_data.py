"""The part of `Results` that reads what single runs have left: tables, files and alerts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING
from warnings import warn

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.built_in.adapter.sources import Source, top_sources
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.runs.run_files import RunFiles
from quorumlab.sim_core.text.messages import expect_known

if TYPE_CHECKING:
    import pandas as pd


class RunData:
    """Reads from the workspace at each call, since this data can be large."""

    folder: Path
    _results: ExperimentResults

    def to_frame(self) -> pd.DataFrame:
        """Return a row for each finished run, with its parameters and results under their own names.

        These are the rows of Mesa's `batch_run`: a model that collects its agents has a row for each,
        and `collect.every` adds rows for earlier steps. If a result has the name of a swept parameter,
        that parameter is `parameters.NAME`.

        Examples:
            >>> load("tills").to_frame().groupby("tills")["wait"].count().to_dict()
            {1: 10, 2: 10, 3: 10}
        """
        from quorumlab.sim_core.analysis.plain_tables import rows_frame

        return rows_frame(self.folder.parents[1], self._results.records)

    def table(
        self,
        name: str,
        *,
        columns: Sequence[str] | None = None,
        points: Sequence[str] | None = None,
        steps: Iterable[float] | float | None = None,
    ) -> pd.DataFrame:
        """Return a table of all finished runs, with `label`, the swept parameters and `replicate`.

        Args:
            name: `"agents"`, `"model"`, or the name of a table that the model fills or returns.
            columns: Those to read; by default all.
            points: Labels of the points to read; by default all.
            steps: Those to read, as the model numbers them. -1 is the last one of each run.

        Raises:
            UserError: there is no such table, column or point.

        Examples:
            >>> hours = load("tills").table("hours", points=["tills-2"])
            >>> hours.groupby("hour")["arrivals"].count().to_dict()
            {'first': 10, 'second': 10}
        """
        from quorumlab.sim_core.analysis.run_tables import RunTables

        columns, points = ([each] if isinstance(each, str) else each for each in (columns, points))
        expect_known("point", points or (), self._results.labels)
        tables = RunTables(self.folder.parents[1], self._results.records, name)
        n = sum(points is None or run.label in points for run in tables.lacking)
        if n:
            warn(
                f"{n:,} finished runs have no table {name}. If they are from before quorumlab 0.4.0, "
                "run them again with fresh=true",
                stacklevel=2,
            )
        chosen = None if steps is None else list(steps if isinstance(steps, Iterable) else [steps])
        return tables.frame(columns, points, chosen)

    @property
    def agents(self) -> pd.DataFrame:
        """A row per run, step and agent: short for `table("agents")`. Each access reads it anew."""
        return self.table("agents")

    def files(self, run_id: str) -> dict[str, Path]:
        """Return what a run of your own model printed and wrote, and its tables, by name.

        A failed run also has `failure.txt`, with its error and stack.

        Args:
            run_id: The run, as in column `run_id` of `runs`.

        Raises:
            UserError: there is no such run.

        Examples:
            >>> done = load("tills")
            >>> done.files(done.runs["run_id"][0])["printed.txt"].read_text().strip()
            'closing time'
        """
        run = self._run(run_id)
        files = RunFiles(self.folder.parents[1])
        return files.in_state(run.state, run_id, run.horizon, run.attempt, run.error)

    def _run(self, run_id: str) -> RunRecord:
        runs = {record.run_id: record for record in self._results.records}
        expect_known("run", [run_id], list(runs))
        return runs[run_id]

    def top_sources(
        self, run_id: str, *, first_step: int = 0, last_step: int | None = None
    ) -> pd.DataFrame:
        """Return up to 100 source addresses with at least 10 alerts, most alerts first.

        Args:
            run_id: The run, as in column `run_id` of `runs`.
            first_step: First step to include.
            last_step: Last step to include; by default the last step of the run.

        Raises:
            UserError: there is no such run, or it keeps no alerts. `ledger.detail=alerts` keeps them.

        Examples:
            >>> from quorumlab import run
            >>> small = "simulation.nodes=10", "simulation.steps=60", "experiment.replicates=1"
            >>> done = run(*small, "ledger.detail=alerts", quiet=True)
            >>> print(done.top_sources(done.runs["run_id"][0])["alerts"].min() >= 10)
            True
        """
        import pandas as pd

        run = self._run(run_id)
        last = run.steps - 1 if last_step is None else min(last_step, run.steps - 1)
        with opened(self.folder.parents[1]) as (_, ledger):
            found = top_sources(ledger, run_id, run.attempt, first_step=first_step, last_step=last)
        return pd.DataFrame(found, columns=Source._fields)

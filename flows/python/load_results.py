"""Read the results of an experiment from the ledger."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.flows.environment import workspace_folder
from quorumlab.flows.python.results import Results
from quorumlab.flows.terminal.experiments import swept_in
from quorumlab.sim_core.analysis.results import collect_results, runs_frame
from quorumlab.sim_core.analysis.series import expect_named
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.ledger.access import find_experiment, opened, state_of
from quorumlab.sim_core.ledger.counts import run_counts
from quorumlab.sim_core.ledger.flow_run_names import experiment_called
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.choice import for_reading, method_of
from quorumlab.sim_core.methods.conclusion import findings_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.runs.slices import NO_SLICES, Where, conditions_of
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.tasks.report.origin import source_of

if TYPE_CHECKING:
    import pandas as pd

COLUMNS = ["name", "state", "model", "swept", "points", "runs", "finished", "last_run"]


def experiments(*, workspace: Path | str | None = None) -> pd.DataFrame:
    """Return a row for each experiment of a workspace, the latest first.

    The columns are `name`, `state`, `model`, `swept`, the numbers of `points`, `runs` and
    `finished` runs, and the time `last_run`.

    Examples:
        >>> experiments().set_index("name").loc["tills", "swept"]
        'tills=1,2,3'
    """
    import pandas as pd

    rows = []
    folder = chosen_workspace(workspace)
    if workspace is not None or Workspace(folder).has_ledger:
        with opened(folder) as (_, ledger):
            for each in ledger.experiments():
                runs = run_counts(ledger, each.name)
                model = source_of(each, folder).short_name
                about = each.name, str(state_of(ledger, each)), model, swept_in(each)
                counts = len(each.points), runs.runs, runs.finished
                rows.append((*about, *counts, datetime.fromtimestamp(int(each.updated_at), UTC)))
    return pd.DataFrame(rows, columns=COLUMNS)


def load(
    name: str,
    *,
    workspace: Path | str | None = None,
    metrics: Sequence[str] = (),
    where: Where | None = None,
) -> Results:
    """Return the results of an experiment so far.

    Args:
        name: The name of the experiment.
        workspace: The workspace folder; by default QUORUMLAB_WORKSPACE, or `workspace`.
        metrics: Expressions to add to `means`, `runs` and `points`, such as `"max(ill)"` or `"length"`.
        where: A value or a list of values for some factors, such as `{"loss": 0.5}`. The tables, the
            answer and the charts then have only these points. It replaces the study's own slice.

    Raises:
        UserError: there is no such experiment, metric, factor or value, or no workspace.

    Examples:
        >>> done = load("tills", metrics=["max(queue)"])
        >>> done.state, done.runs["max(queue)"].size
        ('finished', 30)
    """
    import pandas as pd

    from quorumlab.sim_core.analysis.plain_tables import steps_with_plain_names  # imports pandas

    with opened(chosen_workspace(workspace)) as (place, ledger):
        name = experiment_called(ledger, name)
        experiment = find_experiment(ledger, name)
        config = readable_config(experiment)
        found = collect_results(ledger, name, metrics=metrics)
        expect_named(ledger, found.records, metrics)
        so_far = History(ledger, experiment, found)
        if where is not None:
            found = found.within(_checked(where, config))
            config = _with_slice(config, where, found.labels)
        method = method_of(for_reading(config))

        @cache
        def conclude() -> Findings:
            try:
                return findings_of(method, so_far)
            finally:
                ledger.dispose()  # it connects again if series are read

        if not method.traits.is_sample:  # its tables come from series, which may be deleted later
            conclude()
        points = [
            {"label": label, "metric": metric, **asdict(interval)}
            for label, intervals in zip(found.labels, found.points, strict=True)
            for metric, interval in intervals.items()
        ]
        return Results(
            name,
            experiment.state,
            place.experiment(name),
            config,
            runs_frame(found.records),
            steps_with_plain_names(found.steps, found.records),  # read while the ledger is open
            pd.DataFrame(points),
            found,
            conclude,
            so_far,
        )


def _checked(where: Where, config: ExperimentConfig) -> Where:
    if not isinstance(where, Mapping):
        raise UserError('where: expected a dictionary such as {"loss": 0.5, "rule": ["a", "b"]}')
    if where and not config.can_be_sliced:
        raise UserError(f"where: {NO_SLICES}. Select rows of the results' tables instead")
    return where


def _with_slice(config: ExperimentConfig, where: Where, labels: Sequence[str]) -> ExperimentConfig:
    """Return a configuration with another slice. Its baseline stays if that is among the `labels`."""
    baseline = config.comparison.baseline
    changes = {"where": conditions_of(where), "baseline": baseline if baseline in labels else None}
    return config.model_copy(update={"comparison": config.comparison.model_copy(update=changes)})


def chosen_workspace(workspace: Path | str | None) -> Path:
    """Return the folder that an argument names, by default the usual one."""
    return Path(workspace).expanduser().absolute() if workspace else workspace_folder()

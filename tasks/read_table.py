"""Read a table with results of another program: CSV, Parquet, or the runs of an experiment in MLflow."""

from __future__ import annotations

import os
import re
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.analysis.tables import MLFLOW
from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.messages import without_logins

if TYPE_CHECKING:
    import pandas as pd

WITH_COMMA = re.compile(r"-?[\d.]+,\d+([eE][-+]?\d+)?")
WITH_THOUSANDS = re.compile(r"-?[1-9]\d{0,2}(\.\d{3})+(,\d+)?")


def read_table(source: str, keys: Sequence[str], workspace: Path) -> pd.DataFrame:
    """Return a table with a row for each run.

    Args:
        source: A file; or `mlflow:EXPERIMENT`, on the server that MLFLOW_TRACKING_URI names, or in the
            workspace.
        keys: Columns that are read as text, because `NA` may be the name of a point.
        workspace: Workspace folder.

    Raises:
        DataError: it cannot be read, or is empty.
        ServiceUnavailable: MLflow does not answer.
    """
    import pandas as pd

    try:
        if source.startswith(MLFLOW):
            table = _read_mlflow(source.removeprefix(MLFLOW), workspace)
        elif source.endswith(".parquet"):
            table = pd.read_parquet(source)
        else:
            table = _read_csv(source, keys)
    except (OSError, ValueError) as error:  # includes the errors of pandas and Arrow
        raise DataError(f"{source}: {getattr(error, 'strerror', None) or error}") from error
    if table.empty:
        raise DataError(f"{source}: it has no rows")
    return table


def _read_csv(source: str, keys: Sequence[str]) -> pd.DataFrame:
    import pandas as pd

    options: Any = {"sep": "\t" if source.endswith(".tsv") else ",", "index_col": False}
    header = pd.read_csv(source, nrows=0, **options).columns
    if len(header) == 1 and ";" in header[0]:  # as European spreadsheets save it
        options["sep"] = ";"
    try:
        with warnings.catch_warnings(action="error", category=pd.errors.ParserWarning):
            table: pd.DataFrame = pd.read_csv(source, **options)
    except pd.errors.ParserWarning as error:  # pandas would drop the cells
        raise ValueError(
            "rows have more cells than the header. Check for decimal commas"
        ) from error
    texts = pd.read_csv(source, dtype=str, keep_default_na=False, usecols=lambda _: True, **options)
    cells = texts.drop(columns=list(keys), errors="ignore").to_numpy().ravel()
    if options["sep"] == ";" and any(map(WITH_COMMA.fullmatch, cells)):
        if unclear := next(filter(WITH_THOUSANDS.fullmatch, cells), None):
            raise ValueError(
                f"it has decimal commas, so {unclear} is ambiguous. Save it without dots in numbers"
            )
        table = pd.read_csv(source, decimal=",", **options)
    return table.assign(**{key: texts[key] for key in keys if key in texts})


def _read_mlflow(name: str, workspace: Path) -> pd.DataFrame:
    """Return parameters and metrics of the finished runs of an experiment, the oldest first."""
    import pandas as pd

    from quorumlab.tasks.mlflow_client import mlflow_client

    address = os.environ.get("MLFLOW_TRACKING_URI")
    tracking = TrackingConfig(kind="mlflow_server" if address else "mlflow_local")
    rows: list[dict[str, str | float]] = []
    with mlflow_client(tracking, workspace) as client:
        experiment = client.get_experiment_by_name(name)
        if experiment is None:
            raise ValueError(
                f"there is no such experiment in {without_logins(client.tracking_uri)}"
            )
        token = None
        while True:
            found = client.search_runs(
                [experiment.experiment_id],
                filter_string="attributes.status = 'FINISHED'",
                order_by=["attributes.start_time ASC"],
                page_token=token,
            )
            rows += [{**run.data.params, **run.data.metrics} for run in found]
            if not (token := found.token):
                return pd.DataFrame(rows)

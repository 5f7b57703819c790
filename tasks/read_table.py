"""Read a table with results of another program: CSV, Parquet, or the runs of an experiment in MLflow."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.analysis.tables import MLFLOW
from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import DataError

if TYPE_CHECKING:
    import pandas as pd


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
            options: Any = {"sep": "\t" if source.endswith(".tsv") else ",", "index_col": False}
            header = pd.read_csv(source, nrows=0, **options).columns
            if len(header) == 1 and ";" in header[0]:  # as European spreadsheets save it
                cells = pd.read_csv(source, sep=";", dtype=str).stack()
                has_commas = any(re.fullmatch(r"-?\d+,\d+", str(cell)) for cell in cells)
                options |= {"sep": ";", "decimal": "," if has_commas else "."}
            table = pd.read_csv(source, **options)
            for key in filter(table.columns.__contains__, keys):
                as_text = pd.read_csv(
                    source, usecols=[key], dtype=str, keep_default_na=False, **options
                )
                table[key] = as_text[key]
    except (OSError, ValueError) as error:  # includes the errors of pandas and Arrow
        raise DataError(f"{source}: {getattr(error, 'strerror', None) or error}") from error
    if table.empty:
        raise DataError(f"{source}: it has no rows")
    return table


def _read_mlflow(name: str, workspace: Path) -> pd.DataFrame:
    """Return parameters and metrics of the finished runs of an experiment, the oldest first."""
    import pandas as pd

    from quorumlab.tasks.mlflow_client import mlflow_client

    address = os.environ.get("MLFLOW_TRACKING_URI")
    tracking = TrackingConfig(kind="mlflow_server" if address else "mlflow_local", uri=address)
    rows: list[dict[str, str | float]] = []
    with mlflow_client(tracking, workspace) as client:
        experiment = client.get_experiment_by_name(name)
        if experiment is None:
            raise ValueError(f"there is no such experiment in {client.tracking_uri}")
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

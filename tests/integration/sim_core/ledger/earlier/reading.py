"""What a user sees of experiments. A release runs this file as a script, and tests import it.

python reading.py FILE.json NAME...

In place of the names, one JSON object may give the arguments of `read_results` by experiment.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

import quorumlab
from tests.support.commands.inline import call

TIMES = ("wall_seconds", "cpu_seconds", "peak_rss_mb", "steps_per_minute")
LISTED_RUN = re.compile(r"(?m)^ *([0-9a-f]{12}) .* (\w+) +(\d+/\d+) +([0-9a-f]{12}|-)")
Reading = dict[str, dict[str, Any]]


def read(name: str) -> Reading:
    """Return what `load` and `status` say about an experiment of the current folder's workspace."""
    results, status = quorumlab.load(name), call("status", name, columns=400)
    assert status.code == 0, status
    runs = columns(results.runs)
    listed = LISTED_RUN.findall(status.out)
    assert len(listed) == len(results.runs), status.out
    is_calibration = results.config.calibrate.data is not None
    return {
        "states": {
            "load": results.state,
            "status": status.out.split()[1],
            "listed": [" ".join(run) for run in listed],
        },
        "runs": {key: values for key, values in runs.items() if key not in TIMES},
        "times": {key: values for key, values in runs.items() if key in TIMES},
        "steps": columns(results.steps),
        "files": {
            run: {file: content(path) for file, path in results.files(run).items()}
            for run in runs["run_id"]
        },
        "tables": {
            f"{folder.name}.{key}": values
            for folder in results.folder.glob("tables/*/")
            for key, values in columns(results.table(folder.name)).items()
        },
        "estimates": columns(results.estimates.reset_index()) if is_calibration else {},
    }


def read_results(
    name: str,
    metrics: Sequence[str] = (),
    arrays: Sequence[str] = (),
    tables: Sequence[str] = (),
    bands: Sequence[str] = (),
) -> Reading:
    """Return the numbers of an experiment, with those that are computed when it is read."""
    results = quorumlab.load(name, metrics=list(metrics))
    frames = {
        "runs": results.runs,
        "steps": results.steps,
        "means": results.means,
        "to_frame": results.to_frame(),
        "thresholds": results.thresholds,
        **{f"table {table}": results.table(table) for table in tables},
        **{f"bands {series}": results.bands(series) for series in bands},
    }
    for array in arrays:
        frame = results.arrays(array)
        frames[f"array {array}"] = frame.assign(array=frame["array"].map(np.ndarray.tolist))
    return {
        part: {key: values for key, values in columns(frame).items() if not key.startswith(TIMES)}
        for part, frame in frames.items()
    }


def content(file: Path) -> str | list[Any] | dict[str, list[Any]]:
    if file.suffix == ".npy":
        return np.load(file).tolist()
    return columns(pd.read_parquet(file)) if file.suffix == ".parquet" else file.read_text()


def columns(table: pd.DataFrame) -> dict[str, list[Any]]:
    return table.astype(object).where(table.notna(), None).to_dict("list")


if __name__ == "__main__":
    if sys.argv[2].startswith("{"):
        found = {name: read_results(name, **of) for name, of in json.loads(sys.argv[2]).items()}
    else:
        found = {name: read(name) for name in sys.argv[2:]}
    Path(sys.argv[1]).write_text(json.dumps(found))

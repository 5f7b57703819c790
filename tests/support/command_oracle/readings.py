"""All that a user can read of an experiment, and how two such readings differ."""

import hashlib
import json
import re
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

import quorumlab
from tests.support.commands.inline import call

WITH_RESULT = ("finished", "quarantined")
COSTS = ("wall_seconds", "cpu_seconds", "steps_per_minute", "peak_rss_mb")


@dataclass(frozen=True)
class Reading:
    """An experiment at one moment."""

    state: str
    runs: dict
    """By label and replicate: the columns of `Results.runs`, the run's `series` and its `files`."""
    points: dict
    warnings: list
    status: list
    """The lines of `quorumlab status NAME`."""
    folder: dict
    """The hash of each file in the experiment's folder."""
    search: dict
    """The content of `optimisation.json`, if there is one."""
    posterior: list
    """The draws in `posterior.csv`, if there is one."""

    @property
    def results(self):
        """The runs that were simulated to their end."""
        return {key: run for key, run in self.runs.items() if run["state"] in WITH_RESULT}

    @property
    def is_whole(self):
        return len(self.results) == len(self.runs)


def read(name):
    """Read an experiment of the workspace in the current folder."""
    found, status = quorumlab.load(name), call("status", name, columns=400)
    assert status.code == 0, f"status {name} exits with {status.code}: {status.err}"
    runs, steps = {}, _rows(found.steps)
    for run in _rows(found.runs):
        series = [step for step in steps if step["run_id"] == run["run_id"]]
        files = {name: path.read_text() for name, path in found.files(run["run_id"]).items()}
        runs[run["label"], run["replicate"]] = run | {"series": series, "files": files}
    assert len(runs) == len(found.runs), f"{name} lists a run twice"
    folder = {
        str(path.relative_to(found.folder)): hashlib.sha256(path.read_bytes()).hexdigest()[:12]
        for path in found.folder.rglob("*")
        if path.is_file()
    }
    lines = [" ".join(line.replace("─", "").split()) for line in status.out.splitlines()]
    lines = [re.sub(r" step \d+$", "", line) for line in lines]  # where a run would resume today
    points = {(row["label"], row["metric"]): row for row in _rows(found.points)}
    search = json.loads(_text(found.folder / "optimisation.json") or "{}")
    posterior = list(map(float, _text(found.folder / "posterior.csv").splitlines()[1:]))
    return Reading(found.state, runs, points, found.warnings, lines, folder, search, posterior)


def names():
    """Return the names of the experiments that have a folder."""
    return {folder.name for folder in Path("workspace/experiments").glob("[!.]*")}


def _text(file):
    return file.read_text() if file.exists() else ""


def _rows(frame):
    """Return the rows of a table, with None for what is missing."""
    names = list(frame.columns)
    return [dict(zip(names, row, strict=True)) for row in frame.to_numpy(object, na_value=None)]


def changes(before, after):
    """Yield what has changed in an experiment that has ended, also if some of its runs have failed."""
    yield from differences(vars(before), vars(after))


def differences(right, found, place=""):
    """Yield the places at which nested values differ.

    >>> list(differences({"x": [1, 2]}, {"x": [1, 3]}))
    ['x 1 is 3, not 2']
    """
    if right == found:
        return
    if isinstance(right, dict) and isinstance(found, dict):
        for key in right | found:
            yield from differences(right.get(key), found.get(key), f"{place} {key}")
    elif isinstance(right, list) and isinstance(found, list):
        for index, pair in enumerate(zip_longest(right, found)):
            yield from differences(*pair, f"{place} {index}")
    else:
        yield f"{place.strip()} is {found!r:.200}, not {right!r:.200}"

"""Benchmark reports: their files, and the changes between them."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from quorumlab.flows.benchmarks.measuring import Case
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.folders.workspace import write_whole

REGRESSION = 0.2
"""Minimum slowdown that counts as a regression."""
ALPHA = 0.05
FOLDER = "benchmarks"
MIN_REPORTS = 5
"""Minimum number of reports for a trend."""


def read_report(path: Path) -> dict[str, Any]:
    """Return the report in a file.

    Raises:
        DataError: the file is missing or is not a report.
    """
    try:
        report: dict[str, Any] = json.loads(path.read_bytes())
        _ = [(row["name"], row["median"], row["samples"][0]) for row in report["results"]]
    except (OSError, ValueError, LookupError, TypeError) as error:
        reason = getattr(error, "strerror", None) or "not a benchmark report"
        advice = "Write one with quorumlab benchmark --output FILE.json"
        raise DataError(f"{path}: {reason}. {advice}") from error
    return report


def read_baseline(path: Path, names: Collection[str]) -> dict[str, Any]:
    """Return a report to compare these cases with.

    Raises:
        DataError: the file is not a report of any of them.
    """
    before = read_report(path)
    if cases_of(before).isdisjoint(names):
        known = ", ".join(sorted(cases_of(before))) or "a suite that was measured in another way"
        raise DataError(
            f"{path}: no results for {', '.join(names)}, only for {known}. Measure the same cases"
        )
    return before


def newest_report(workspace: Path, cases: Sequence[Case]) -> Path | None:
    """Return the newest report that includes any of these cases."""
    names, files = {case.name for case in cases}, (workspace / FOLDER).glob("*.json")
    return next((f for f in sorted(files, reverse=True) if names & cases_of(read_report(f))), None)


def cases_of(report: Mapping[str, Any]) -> set[str]:
    """Return the names of the cases in a report. Those of the first release's suites are not today's."""
    return set() if "suite" in report else {row["name"] for row in report["results"]}


def write_report(report: Mapping[str, Any], path: Path) -> None:
    """Write a report as JSON, or as CSV with a row per case."""
    if path.suffix == ".csv":
        table = pd.json_normalize(report["results"])
        write_whole(path, table.drop(columns=table.filter(like="samples")).to_csv(index=False))
    else:
        write_whole(path, json.dumps(report, indent=1) + "\n")


def changes(
    before: Mapping[str, Any], report: Mapping[str, Any], threshold: float = REGRESSION
) -> dict[str, tuple[float, bool]]:
    """Return each case's slowdown (0.1 for 10 %) and whether it is a regression.

    Ratios are compared where there are any, since they do not depend on the machine. A regression is
    worse by more than the threshold, and significant (Mann-Whitney).
    """
    from scipy import stats

    old, new = (
        {row["name"]: row.get("ratio", row)["samples"] for row in each["results"]}
        for each in (before, report)
    )
    references = {row["ratio"].get("to") for row in report["results"] if "ratio" in row}
    found = {}
    for name in [name for name in new if name in old and name not in references]:
        p = stats.mannwhitneyu(new[name], old[name], alternative="greater").pvalue
        change = float(np.median(new[name]) / np.median(old[name])) - 1
        found[name] = (change, bool(change > threshold and p < ALPHA))
    return found


def trend(medians: Sequence[float]) -> str:
    """Classify the trend of medians, given oldest first (Theil-Sen, Kendall).

    >>> trend([1.0, 1.1, 1.2, 1.3, 1.4, 1.5]), trend([1.0, 1.1, 1.0, 1.1, 1.0]), trend([1.0])
    ('degrading', 'stable', '')
    """
    from scipy import stats

    if len(medians) < MIN_REPORTS:
        return ""
    change = stats.theilslopes(medians).slope * (len(medians) - 1) / float(np.median(medians))
    p = stats.kendalltau(range(len(medians)), medians).pvalue
    if not p < ALPHA or abs(change) < ALPHA:
        return "stable"
    return "degrading" if change > 0 else "improving"


def history(workspace: Path) -> list[dict[str, Any]]:
    """Return the reports in a workspace, oldest first."""
    return list(filter(cases_of, map(read_report, sorted((workspace / FOLDER).glob("*.json")))))

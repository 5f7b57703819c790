"""The `benchmark` command: measure, show, save and publish."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Column, Table
from rich.text import Text

from quorumlab.flows.environment import prepare_environment
from quorumlab.flows.speed.benchmarks.cases import ALONE, CASES, DEFAULT_CASES, choose_cases
from quorumlab.flows.speed.benchmarks.measuring import Case, measure
from quorumlab.flows.speed.benchmarks.parts import (
    draw,
    draw_on_all_processors,
    simulate_replicates,
    use_ledger,
)
from quorumlab.flows.speed.benchmarks.publishing import keep_report, publish_report
from quorumlab.flows.speed.benchmarks.reports import (
    FOLDER,
    REGRESSION,
    cases_of,
    changes,
    compare_reports,
    expect_writable,
    history,
    newest_report,
    read_baseline,
    read_report,
    trend,
    write_report,
)
from quorumlab.flows.speed.benchmarks.samples import Reading as Sample  # its name until 0.5.0
from quorumlab.flows.speed.benchmarks.samples import measure_here, run_program, seconds_of
from quorumlab.sim_core.analysis.speed_change import Verdict
from quorumlab.sim_core.config import TrackingConfig

__all__ = [
    "ALONE",
    "CASES",
    "DEFAULT_CASES",
    "FOLDER",
    "REGRESSION",
    "Case",
    "Sample",
    "benchmark",
    "cases_of",
    "changes",
    "choose_cases",
    "draw",
    "draw_on_all_processors",
    "history",
    "measure",
    "measure_here",
    "newest_report",
    "read_baseline",
    "read_report",
    "run_program",
    "seconds_of",
    "show_report",
    "show_trends",
    "simulate_replicates",
    "trend",
    "use_ledger",
    "write_report",
]


def benchmark(
    cases: Sequence[Case],
    workspace: Path,
    console: Console,
    *,
    repeat: int = 5,
    output: Path | None = None,
    baseline: Path | None = None,
    threshold: float = REGRESSION,
    tracking: str | None = None,
) -> list[str]:
    """Run benchmarks, print and save the results, and return the cases that failed or regressed.

    The report goes to the folder `benchmarks` of the workspace, to its MLflow, and to `output`, a file
    `.json` or `.csv`. `baseline` is an earlier report to compare with.

    Raises:
        DataError: the baseline is not a report of these cases.
        QuorumlabError: a measured program fails each time.
    """
    prepare_environment(workspace)
    expect_writable(output)
    before = None if baseline is None else read_baseline(baseline, [case.name for case in cases])
    earlier = history(workspace)
    report = measure(cases, repeat=repeat, console=console)
    file = keep_report(report, workspace, output)
    regressed = show_report(report, console, before=before, earlier=earlier, threshold=threshold)
    kind = tracking or (
        "mlflow_server" if os.environ.get("MLFLOW_TRACKING_URI") else "mlflow_local"
    )
    publish_report(report, [file], workspace.absolute(), TrackingConfig(kind=kind), console.print)
    failed = [row["name"] for row in report["results"] if row["success_rate"] < 1]
    return failed + regressed


def show_report(
    report: Mapping[str, Any],
    console: Console,
    *,
    before: Mapping[str, Any] | None = None,
    earlier: Sequence[Mapping[str, Any]] = (),
    threshold: float = REGRESSION,
) -> list[str]:
    """Print a report with its changes since `before` and its trends; return the cases that regressed."""
    medians = defaultdict(list)
    for row in (row for each in earlier for row in each["results"]):
        medians[row["name"]].append(row["median"])
    found = {} if before is None else compare_reports(before, report, threshold)
    slower = [name for name, change in found.items() if change.verdict == Verdict.SLOWER]
    table = _table("median", "p95", "unit", "ratio", "change", "trend")
    for row in report["results"]:
        name = row["name"]
        ratio = row.get("ratio", {"median": None})["median"]
        figures = (_figure(row["median"]), _figure(row["p95"]), row["unit"])
        shown = f"{found[name].ratio - 1:+.0%}" if name in found else ""
        if name in slower:
            shown += " regression"
        direction = trend([*medians[name], row["median"]])
        table.add_row(Text(name), *figures, f"{ratio:.2f}" if ratio else "", shown, direction)
    console.print(table)
    _show_programs([row for row in report["results"] if "driver_seconds" in row], console)
    for name, change in found.items():
        sentence = f"{name}: {change}."
        if change.verdict == Verdict.UNDECIDED:
            sentence += " To decide, measure both with a higher --repeat."
        console.print(Text(sentence), soft_wrap=True)
    return slower


def _show_programs(rows: Sequence[Mapping[str, Any]], console: Console) -> None:
    """Print what whole programs used. The driver is the main process, without workers and servers."""
    table = _table("driver's CPU, s", "driver's peak, MB", "disk, MB")
    for row in rows:
        figures = (row["driver_seconds"], row["peak_rss_mb"], row["disk_mb"])
        table.add_row(Text(row["name"]), *map(_figure, figures))
    if rows:
        console.print(table)


def _table(*titles: str) -> Table:
    return Table(Column("case", overflow="fold"), *titles, box=SIMPLE_HEAD, collapse_padding=True)


def _figure(value: float) -> str:
    """Format a value with three digits or more, and no exponent for large ones.

    >>> _figure(1234.5), _figure(0.04567)
    ('1,234', '0.0457')
    """
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def show_trends(workspace: Path, names: Sequence[str], console: Console) -> None:
    """Print the latest figures and the trend of the named cases, or of all."""
    rows = [row for each in history(workspace) for row in each["results"]]
    latest = {row["name"]: row for row in rows if not names or row["name"] in names}
    if not latest:
        console.print(f"{workspace / FOLDER} has no such reports yet", markup=False)
        return
    earlier = [row for row in rows if row is not latest.get(row["name"])]
    show_report({"results": latest.values()}, console, earlier=[{"results": earlier}])

"""The `benchmark` command.

Samples of a case alternate with those of its reference, so that background load affects both.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cache, partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.progress import track
from rich.table import Table

from quorumlab.flows.config.compose import compose_experiment
from quorumlab.flows.environment import prepare_environment
from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import DataError, QuorumlabError, ServiceUnavailable
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.runs.batch import Job, simulate_jobs
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.workspace import write_whole
from quorumlab.tasks.machine import describe_environment
from quorumlab.tasks.mlflow_client import find_experiment, mlflow_client

FEATURES = 8
REGRESSION = 0.2
"""Minimum slowdown that counts as a regression."""
ALPHA = 0.05
FOLDER = "benchmarks"
MIN_REPORTS = 5
"""Minimum number of reports for a trend."""
ALONE = ("executor=processes", "orchestrator=none", "tracking=off")
SETTINGS = ("PREFECT_", "MLFLOW_", "QUORUMLAB_")
"""Environment variables that a measured program does not inherit."""
FIGURES = {"std": "sd", "50%": "median", "95%": "p95", "99%": "p99", "count": "n"}
"""Maps pandas' names of statistics to those in a report."""
Sample = tuple[float, float]
"""A measured value, and the peak of resident memory in megabytes."""


@dataclass(frozen=True)
class Case:
    """A benchmark case."""

    name: str
    unit: str
    sample: Callable[[], Sample]
    reference: Case | None = None
    """Measured alternately with this case. Their ratio is comparable between machines."""


def measure_here(work: Callable[..., float], *arguments: Any) -> Sample:
    """Call a measuring function in this process, and add its peak memory."""
    Path("/proc/self/clear_refs").write_text("5")  # resets the peak
    value = work(*arguments)
    status = Path("/proc/self/status").read_text("utf-8")
    return value, int(status.partition("VmHWM:")[2].split()[0]) / 1024


def seconds_of(work: Callable[..., Any], *arguments: Any) -> float:
    """Return how long a call takes."""
    began = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - began


def simulate_replicates(replicates: int, nodes: int, flows: int, steps: int, per: int = 1) -> float:
    """Return the milliseconds of a replicate of one point, divided by `per`."""
    jobs = _jobs(replicates, nodes, flows, steps)
    return 1e3 * seconds_of(deque, simulate_jobs(jobs), 0) / replicates / per


@cache
def _jobs(replicates: int, nodes: int, flows: int, steps: int) -> list[Job]:
    size = {"nodes": nodes, "flows_per_node": flows, "steps": steps}
    config, _ = compose_experiment([f"simulation.{key}={value}" for key, value in size.items()])
    part = config.model_part()
    return [(RunSpec(f"{number:064x}", part, 1, number), None) for number in range(replicates)]


def draw(replicates: int, nodes: int, flows: int, steps: int, per: int = 1) -> float:
    """Return the milliseconds that NumPy alone takes to draw the normals of a replicate."""
    rng, out = np.random.default_rng(1), np.empty(nodes * flows * FEATURES, dtype=np.float32)
    draws = (rng.standard_normal(out=out, dtype=np.float32) for _ in range(replicates * steps))
    return 1e3 * seconds_of(deque, draws, 0) / replicates / per


def draw_on_all_processors(runs: int) -> float:
    """Return the seconds that all processors take to draw the normals of runs of 50 x 20 x 50."""
    n_workers = len(os.sched_getaffinity(0))
    shares = [runs // n_workers] * n_workers
    with ThreadPoolExecutor(n_workers) as pool:
        return seconds_of(lambda: list(pool.map(lambda share: draw(share, 50, 20, 50), shares)))


def run_program(*arguments: str) -> Sample:
    """Run `quorumlab run` in a new workspace and return its duration and peak memory.

    Raises:
        QuorumlabError: it failed.
    """
    environment = {k: v for k, v in os.environ.items() if not k.startswith(SETTINGS)}
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        program = [sys.executable, "-m", "quorumlab.flows.cli.main", "run"]
        command = [*program, *arguments, f"workspace={folder}"]
        log = Path(folder) / "benchmark.log"
        began = time.perf_counter()
        with log.open("w") as output:
            process = subprocess.Popen(command, env=environment, stdout=output, stderr=output)  # noqa: S603
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.perf_counter() - began
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode:
            tail = log.read_text(errors="replace")[-2_000:]
            raise QuorumlabError(f"{' '.join(command[2:])} failed:\n{tail}")
    return seconds, usage.ru_maxrss / 1024


def use_ledger(what: str) -> float:
    """Time an `insert` of 1,000 rows (median) or a concurrent `query` (p95), in milliseconds."""
    from quorumlab.sim_core.ledger.engine import open_engine
    from quorumlab.sim_core.ledger.rows import insert_entries
    from quorumlab.sim_core.ledger.store import Ledger
    from quorumlab.sim_core.models.network.tables import ENTRY_TABLES
    from quorumlab.sim_core.network.entries import VOTE, make_entries
    from quorumlab.sim_core.runs.checkpoints import CheckpointFolder

    n = np.arange(1_000)
    votes = make_entries(VOTE, 1_000, step=n // 50, proposal=n // 50, node=n % 50, ballot=1)

    def insert(run: int) -> None:
        with ledger.engine.begin() as connection:
            insert_entries(connection, ENTRY_TABLES["vote"], [(run, votes)])

    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder, ThreadPoolExecutor(1) as pool:
        engine = open_engine(Path(folder) / "ledger.db")
        ledger = Ledger(engine, CheckpointFolder(Path(folder) / "checkpoints"))
        writing = pool.map(partial(seconds_of, insert), range(50))
        queries = [seconds_of(ledger.row_counts, [0]) for _ in range(100 * (what == "query"))]
        inserted = list(writing)
        ledger.dispose()
    return 1e3 * float(np.percentile(queries, 95) if queries else np.median(inserted))


def _simulation(name: str, unit: str, reference: str, *size: int) -> Case:
    drawing = Case(reference, unit, partial(measure_here, draw, *size))
    return Case(name, unit, partial(measure_here, simulate_replicates, *size), drawing)


def _size(runs: int, nodes: int, steps: int) -> list[str]:
    size = f"{{nodes: {nodes}, flows_per_node: 20, steps: {steps}}}"
    return [f"experiment.replicates={runs}", f"simulation={size}"]


def _program(name: str, runs: int, *settings: str) -> Case:
    drawing = partial(measure_here, draw_on_all_processors, runs)
    sample = partial(run_program, *_size(runs, 50, 50), *settings)
    return Case(name, "s", sample, Case(f"draw_{runs}", "s", drawing))


CASES = (
    _simulation("replicates_100", "ms/run", "draw_replicates_100", 100, 50, 20, 50),
    _simulation("step_100x100", "ms/step", "draw_100x100", 1, 100, 100, 100, 100),
    _program("sweep_300", 300),
    _program("sweep_300_alone", 300, *ALONE),
    Case("insert", "ms", partial(measure_here, use_ledger, "insert")),
    Case("query", "ms", partial(measure_here, use_ledger, "query")),
    _program("sweep_10000", 10_000),
    Case("tiny", "s", partial(run_program, *_size(2, 10, 10))),
    Case("tiny_alone", "s", partial(run_program, *_size(2, 10, 10), *ALONE)),
)
DEFAULT_CASES = CASES[:6]
"""The other cases run only when requested by name."""


def choose_cases(names: Sequence[str], agents: int | None, steps: int | None) -> list[Case]:
    """Return the named cases, the default cases, or one case of the given size.

    Raises:
        UserError: there is no such case.
    """
    if agents or steps:
        size = (1, agents or 100, 20, steps or 50)
        name = f"{size[1]}x{size[3]}"
        return [_simulation(f"run_{name}", "ms/run", f"draw_{name}", *size)]
    known = {case.name: case for case in CASES}
    expect_known("benchmark", names, list(known))
    return [known[name] for name in names] or list(DEFAULT_CASES)


def measure(cases: Sequence[Case], *, repeat: int, console: Console) -> dict[str, Any]:
    """Warm up each case, take `repeat` samples, and return the report.

    Raises:
        QuorumlabError: a measured program fails at its warm-up, or each time.
    """
    results = []
    for case in cases:
        turns = [case] if case.reference is None else [case, case.reference]
        for each in turns:
            each.sample()
        samples = []
        for _ in track(range(repeat), case.name, console=console, disable=not console.is_terminal):
            try:
                samples.append([each.sample() for each in turns])
            except QuorumlabError as error:
                console.print(str(error), markup=False)
        if not samples:
            raise QuorumlabError(f"{case.name} failed each time")
        rate = len(samples) / repeat
        for each, found in zip(turns, zip(*samples, strict=True), strict=True):
            row = {"name": each.name, "unit": each.unit, "success_rate": rate, **_statistics(found)}
            results.append(row)
        if case.reference is not None:
            ratios = [value / other for (value, _), (other, _) in samples]
            median = float(np.median(ratios))
            results[-2]["ratio"] = {"to": turns[1].name, "median": median, "samples": ratios}
    at, machine = datetime.now(UTC).isoformat(timespec="seconds"), describe_environment()
    return {"at": at, "commit": machine.pop("git_commit"), "machine": machine, "results": results}


def _statistics(samples: Sequence[Sample]) -> dict[str, Any]:
    values, peaks = zip(*samples, strict=True)
    figures = pd.Series(values).describe([0.5, 0.95, 0.99]).rename(FIGURES).to_dict()
    more = {"n": len(values), "peak_rss_mb": max(peaks), "samples": values}
    return {str(k): None if v != v else v for k, v in figures.items()} | more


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
    found = {}
    for name in [name for name in new if name in old and not name.startswith("draw_")]:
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
    before = None if baseline is None else read_baseline(baseline, [case.name for case in cases])
    earlier = history(workspace)
    report = measure(cases, repeat=repeat, console=console)
    file = workspace / FOLDER / f"{report['at'].replace(':', '')}.json"
    for path in filter(None, (file, output)):
        write_report(report, path)
    regressed = show_report(report, console, before=before, earlier=earlier, threshold=threshold)
    if tracking != "off":
        _publish(report, file, workspace.absolute(), console, tracking)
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
    found = {} if before is None else changes(before, report, threshold)
    table = Table("case", "median", "p95", "unit", "ratio", "change", "trend", box=SIMPLE_HEAD)
    for row in report["results"]:
        name, ratio = row["name"], row.get("ratio", {"median": None})["median"]
        figures = (f"{row['median']:.3g}", f"{row['p95']:.3g}", row["unit"])
        change, regressed = found.get(name, (None, False))
        note = " regression" if regressed else " (not significant)"
        shown = "" if change is None else f"{change:+.0%}{note * (change > threshold)}"
        direction = trend([*medians[name], row["median"]])
        table.add_row(name, *figures, f"{ratio:.2f}" if ratio else "", shown, direction)
    console.print(table)
    return [name for name, (_, is_regression) in found.items() if is_regression]


def show_trends(workspace: Path, names: Sequence[str], console: Console) -> None:
    """Print the latest figures and the trend of the named cases, or of all."""
    rows = [row for each in history(workspace) for row in each["results"]]
    latest = {row["name"]: row for row in rows if not names or row["name"] in names}
    if not latest:
        console.print(f"{workspace / FOLDER} has no such reports yet", markup=False)
        return
    earlier = [row for row in rows if row is not latest.get(row["name"])]
    show_report({"results": latest.values()}, console, earlier=[{"results": earlier}])


def _publish(
    report: Mapping[str, Any], file: Path, workspace: Path, console: Console, tracking: str | None
) -> None:
    """Log the report to the MLflow experiment `benchmarks`, if MLflow is available."""
    kind = "mlflow_server" if os.environ.get("MLFLOW_TRACKING_URI") else "mlflow_local"
    try:
        with mlflow_client(TrackingConfig(kind=tracking or kind), workspace) as client:
            number = find_experiment(client, FOLDER, workspace)
            run = client.create_run(number, run_name=report["at"]).info.run_id
            for row in report["results"]:
                client.log_metric(run, row["name"], row["median"])
            client.log_artifact(run, str(file))
            client.set_terminated(run)
    except ServiceUnavailable as error:
        console.print(f"the report is in {file} only: {error}", markup=False)

"""What `quorumlab benchmark` does with the figures that it measures."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from rich.console import Console

from quorumlab.flows.speed.benchmarks.cases import choose_cases
from quorumlab.flows.speed.benchmarks.measuring import Case, measure
from quorumlab.flows.speed.benchmarks.reports import compare_reports, read_report, write_report
from quorumlab.sim_core.errors import DataError, QuorumlabError, UserError
from tests.support.commands.inline import call


def samples(values: Iterable[float | None]) -> Callable[[], tuple[float, float]]:
    """Return a function that gives one value after the other, and fails for None."""
    rest = iter(values)

    def sample() -> tuple[float, float]:
        value = next(rest)
        if value is None:
            raise QuorumlabError("it failed")
        return value, 10 * value

    return sample


def report(*values: float | None, reference: float = 1.0) -> dict[str, Any]:
    """Return the report of one case after a warm-up of 99."""
    n = len(values)
    drawing = Case("draw_one", "ms", samples([99.0, *([reference] * n)]))
    case = Case("one", "ms", samples([99.0, *values]), drawing)
    return measure([case], repeat=n, console=Console(quiet=True))


def test_statistics_leave_out_the_warm_up_and_failures() -> None:
    found = report(1.0, 2.0, None, 3.0, reference=0.5)
    one, drawing = found["results"]
    assert (one["n"], one["mean"], one["median"], one["sd"]) == (3, 2.0, 2.0, 1.0)
    assert (one["min"], one["max"], one["p95"], one["p99"]) == (1.0, 3.0, 2.9, 2.98)
    assert (one["success_rate"], one["peak_rss_mb"]) == (0.75, 30.0)
    assert (one["ratio"]["to"], one["ratio"]["median"]) == (drawing["name"], 4.0)
    with pytest.raises(QuorumlabError, match="one failed"):
        report(None)


def is_slower(before: dict[str, Any], now: dict[str, Any]) -> bool:
    return compare_reports(before, now)["one"].verdict == "slower"


def test_regression_is_large_and_significant_and_no_matter_of_the_machine() -> None:
    before = report(1.0, 1.01, 1.02, 1.03, 1.04)
    assert is_slower(before, report(1.5, 1.51, 1.52, 1.53, 1.54))
    assert not is_slower(before, report(1.1, 1.11, 1.12, 1.13, 1.14))
    assert not is_slower(before, report(0.9, 0.9, 9.0, 9.0, 9.0))
    assert not is_slower(before, report(2.0, 2.02, 2.04, 2.06, 2.08, reference=2.0))


def test_reports_are_written_and_read(tmp_path: Path) -> None:
    found = report(1.0, 2.0)
    write_report(found, tmp_path / "one.json")
    assert read_report(tmp_path / "one.json") == json.loads(json.dumps(found))
    write_report(found, tmp_path / "one.csv")
    table = pd.read_csv(tmp_path / "one.csv").set_index("name")
    assert table.loc["one", "median"] == 1.5
    assert table.loc["one", "ratio.to"] == "draw_one"
    for name in ("one.csv", "none.json"):
        with pytest.raises(DataError, match=name):
            read_report(tmp_path / name)


def test_cases_are_chosen_by_name_or_size() -> None:
    assert [case.name for case in choose_cases(["tiny", "insert"], None, None)] == [
        "tiny",
        "insert",
    ]
    assert [case.name for case in choose_cases([], 20, None)] == ["run_20x50"]
    assert "sweep_10000" not in {case.name for case in choose_cases([], None, None)}
    with pytest.raises(UserError, match="replicates_100"):
        choose_cases(["nonsense"], None, None)


def test_scale_and_overrides_are_in_the_names_and_only_for_whole_programs() -> None:
    (case,) = choose_cases(["sweep_300"], None, None, scale=10, overrides=["executor=inline"])
    assert case.name == "sweep_300 x10 executor=inline"
    assert case.reference.name == "draw_300 x10"
    with pytest.raises(UserError, match="do not apply to insert"):
        choose_cases(["tiny", "insert"], None, None, scale=10)


@pytest.mark.parametrize(
    ("n", "code", "words"), [(3, 1, "slower: it takes 100 times"), (1, 0, "1 sample is too few")]
)
def test_few_samples_show_a_large_slowdown_or_are_called_too_few(tmp_path, n, code, words):
    values = (1.0, 1.3, 0.9)[:n]
    write_report(report(*values), tmp_path / "old.json")
    write_report(report(*(100 * value for value in values)), tmp_path / "new.json")
    done = call("benchmark", "--compare", str(tmp_path / "old.json"), str(tmp_path / "new.json"))
    assert (done.code, words in done.out) == (code, True)


def test_benchmark_compares_files_but_not_with_an_old_suite(tmp_path):
    def report(name, median, **more):
        row = {
            "name": "insert",
            "unit": "ms",
            "median": median,
            "p95": median,
            "samples": [median] * 5,
        }
        (tmp_path / name).write_text(json.dumps({"results": [row], **more}))
        return str(tmp_path / name)

    files = report("a.json", 100), report("b.json", 115)
    assert call("benchmark", "--compare", *files).code == 0
    assert call("benchmark", "--compare", *files, "--threshold", "10%").code == 1
    assert call("benchmark", "--compare", report("old.json", 1, suite="ledger"), files[1]).code == 2

"""Input beyond docs/reference/limits.md gets an answer under a cap on memory and processor time."""

from __future__ import annotations

import gzip
import io
import json
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from zipfile import ZipFile

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from tests.support.commands.capped import call_capped
from tests.support.commands.inline import QUICK, Done
from tests.support.commands.library_caches import install_caches
from tests.support.docs.pages import ROOT

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the caps")
Call = Callable[..., Done]
RUN = ("run", *(f"{key}={value}" for key, value in QUICK.items()), "experiment.replicates=1")
ALIASES = "a0: &a0 [x]\n" + "".join(
    f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 10)}]\n" for n in range(9)
)
YAML = {
    "aliases": (ALIASES, "line 6: more than 100,000 values"),
    # On ten lines, because the parser takes seconds to look ahead in one.
    "nesting": ("a: " + ("[" * 100 + "\n ") * 10 + "]" * 1_000, "line 1: nested more than 50 deep"),
    "circle": ("a: &a [*a]", "line 1: *a refers to itself"),
    "size": ("a: " + "x" * 11 * 2**20, "larger than 10 MiB"),
}
READERS = {
    "checks.yaml": ["validation.expectations=checks.yaml"],
    "known.yaml": ["traffic=table", "traffic.path=flows.csv", "traffic.catalogue=known.yaml"],
    "conf/study/mine.yaml": ["+study=mine"],
    "conf/detector/mine.yaml": ["detector=mine"],
}
HUGE = "range(0,1000000000)"
TOO_MANY = "simulation.nodes: the sweep has more than 1,000,000 combinations"
FOREST = ["detector=half_space_trees", "detector.trees=1000", "detector.height=15"]
OVERRIDES = {
    "range": ([f"simulation.nodes={HUGE}"], TOO_MANY),
    "shuffle": ([f"simulation.nodes=shuffle({HUGE})"], TOO_MANY),
    "nested functions": ([f"simulation.nodes=tag(a,sort(float({HUGE})))"], TOO_MANY),
    "product": (["simulation.steps=range(1,9000)", "simulation.nodes=range(1,9000)"], TOO_MANY),
    "sweep of points": (
        ["simulation.nodes=range(1,9000)", *(f"+points.p{n}=[]" for n in range(120))],
        "more than limits.max_runs=1000000",
    ),
    "design": (
        [
            *("design=grid", "design.levels=400", "experiment.replicates=10"),
            "design.factors={churn.crash_rate: {low: 0, high: 1}, churn.recovery_rate: {low: 0.1, high: 1}}",
        ],
        "more than limits.max_runs=1000000",
    ),
    "in a point": (
        [f"+points.a=['simulation.nodes=shuffle({HUGE})']"],
        "points.a: simulation.nodes: the sweep",
    ),
    "interpolations": (
        ["+v0=x", *(f"+v{n + 1}='" + f"${{v{n}}}" * 10 + "'" for n in range(9))],
        "v5: more than 100,000 values",
    ),
    "flows": (
        ["simulation.nodes=1000000", "simulation.flows_per_node=100000"],
        "more than limits.max_seconds=300",
    ),
    "detector": ([*FOREST, "simulation.nodes=2000"], "do not fit into memory"),
}
LOUD = """
import sys

def loud(seed):
    for _ in range(400):
        sys.stdout.write("x" * 2**20)
    raise ValueError("too loud")
"""
N = 20_000


def equal_values() -> bytes:
    """Return a Parquet file of some kilobytes with 150 million values."""
    table, file = pa.table({"wait": pa.repeat(1.0, 5_000_000)}), io.BytesIO()
    with pq.ParquetWriter(file, table.schema) as writer:
        for _ in range(30):
            writer.write_table(table)
    return file.getvalue()


def stray_cell() -> bytes:
    """Return a small table with a value in the last cell of its sheet."""
    stray = b'<row r="1048576"><c r="XFD1048576"><v>1</v></c></row></sheetData>'
    file, source = io.BytesIO(), ROOT / "tests/unit/sim_core/tables/files/results.xlsx"
    with ZipFile(source) as old, ZipFile(file, "w") as new:
        for name in old.namelist():
            new.writestr(name, old.read(name).replace(b"</sheetData>", stray))
    return file.getvalue()


TABLES = {
    "packed": (lambda: gzip.compress(b"0" * 2**20) * 5_000, "unpacks to more than 1 GiB"),
    "Parquet": (equal_values, "unpacks to more than 1 GiB"),
    "workbook": (stray_cell, "reaches to cell XFD1048576"),
    "nested": (lambda: b"[" * N + b"]" * N, "nested more than 50 deep"),
    "short rows": (
        lambda: b"a," * N + b"a\n" + b"1,2\n" * N,
        "more than 100,000,000 of these cells",
    ),
    "own columns": (
        lambda: json.dumps([{"m": {f"c{n}": 1}} for n in range(N)]).encode(),
        "more than 100,000,000 of these cells",
    ),
}


@pytest.fixture(scope="module")
def process() -> Iterator[ProcessPoolExecutor]:
    with ProcessPoolExecutor(1, get_context("spawn"), install_caches) as pool:
        yield pool


@pytest.fixture
def capped(process: ProcessPoolExecutor, tmp_path: Path) -> Call:
    return lambda *arguments: process.submit(call_capped, tmp_path, *arguments).result()


def expect_refusal(done: Done, *words: str) -> None:
    assert done.code == 2, done.err
    assert [word for word in words if word not in done.err] == [], done.err


@pytest.mark.parametrize(
    ("kind", "name"),
    [*zip(YAML, READERS, strict=True), *(("aliases", name) for name in [*READERS][1:])],
)
def test_yaml_is_refused_by_file_and_line(
    capped: Call, tmp_path: Path, name: str, kind: str
) -> None:
    text, reason = YAML[kind]
    (tmp_path / "flows.csv").write_text("size,label\n1,normal\n")
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_text(text)
    expect_refusal(capped(*RUN, *READERS[name]), name, reason)


@pytest.mark.nightly_except("range", "design", "flows")
@pytest.mark.parametrize("kind", OVERRIDES)
def test_overrides_that_ask_for_too_much_are_refused(capped: Call, kind: str) -> None:
    overrides, reason = OVERRIDES[kind]
    expect_refusal(capped(*RUN, "-m", *overrides), reason)


@pytest.mark.nightly_except("nested")
@pytest.mark.parametrize("kind", TABLES)
def test_small_file_of_a_huge_table_is_refused(capped: Call, tmp_path: Path, kind: str) -> None:
    content, reason = TABLES[kind]
    (tmp_path / "results.csv").write_bytes(content())
    expect_refusal(capped("compare", "results.csv"), "results.csv", reason)


@pytest.mark.nightly
def test_records_with_names_of_their_own_fit_into_memory(capped: Call, tmp_path: Path) -> None:
    result = "{'wait': 2.5, 'events': [{f'agent {n}': n} for n in range(100_000)]}"
    (tmp_path / "m.py").write_text(f"def log(seed):\n    return {result}\n")
    done = capped(*RUN, "--model", "m.py:log", "limits.memory_mb=500", "check_seed=false")
    assert done.code == 0, done.err
    assert "Not kept" not in done.out + done.err


@pytest.mark.nightly
def test_error_of_a_model_that_prints_400_mb_is_shown(capped: Call, tmp_path: Path) -> None:
    (tmp_path / "m.py").write_text(LOUD)
    done = capped(*RUN, "--model", "m.py:loud")
    assert done.code == 1
    assert "ValueError: too loud" in done.err


@pytest.mark.parametrize(
    "noise",
    ["head -c 300000000 /dev/zero", """yes '{{"broken" line' | head -n 150000"""],
    ids=["300 MB", "lines that look like JSON"],
)
def test_result_is_found_after_much_output(capped: Call, tmp_path: Path, noise: str) -> None:
    command = noise + """; echo; echo '{{"wait": 2.5, "seed": {seed}}}'"""
    done = capped(
        *RUN, "--model", command, "experiment.name=loud", "limits.memory_mb=500", "check_seed=false"
    )
    assert done.code == 0, done.err
    summary = json.loads((tmp_path / "workspace/experiments/loud/summary.json").read_text())
    assert [run["metrics"]["wait"] for run in summary["runs"]] == [2.5]

"""Damaged or hostile data files end with an error that names the file."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.built_in.engine.settings.traffic import TableColumns
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.built_in.engine.traffic.reading import read_rows
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.runs.planning.plan import plan_runs
from tests.support.faults.refusals import refused

TOO_LONG = "x" * 300
"""Such a name counts as a missing file, whose path the message gives in full."""
PATHS = ["/no/such/file", "", "/", "a\0b", "\x1b[2J", TOO_LONG, "/dev/zero", "https://host/x"]
KINDS: dict[str, tuple[str, dict[str, Any]]] = {
    "edge_list": ("topology", {}),
    "table": ("traffic", {"columns": {"label": "label", "benign": ["benign"]}}),
    "nsl_kdd": ("traffic", {}),
    "nab": ("traffic", {}),
    "smtp": ("traffic", {}),
}
ROWS = b"a,b,label\n" + b"1,2,benign\n3,4,benign\n5,6,attack\n" * 40
TABLES = {
    "empty": b"",
    "heading alone": b"a,b,label\n",
    "binary": bytes(range(256)) * 40,
    "UTF-16": ROWS.decode().encode("utf-16"),
    "HTML": b"<!doctype html><html><body>404</body></html>",
    "no label column": ROWS.replace(b"label", b"colour"),
    "same column twice": ROWS.replace(b"a,b", b"a,a"),
    "one class": ROWS.replace(b"benign", b"attack"),
    "too few cells": ROWS + b"1,2\n",
    "too many cells": ROWS + b"1,2,benign,4\n",
    "NUL in a number": ROWS + b"1\0,2,benign\n",
    "NUL in a label": ROWS + b"1,2,ben\0ign\n",
    "NaN": ROWS + b"nan,2,benign\n",
    "infinity": ROWS + b"1e999,2,benign\n",
    "not a number": ROWS + b"1,2; DROP TABLE run,benign\n",
    "empty cell": ROWS + b",2,benign\n",
    "empty label": ROWS + b"1,2,\n",
    "open quote": ROWS + b'"1,2,benign\n',
    "huge cell": ROWS + b"9" * 200_000 + b",2,benign\n",
}
FLAWED = {
    "same column twice", "too few cells", "too many cells", "NaN", "infinity", "not a number", "empty cell",
    "empty label", "huge cell",
}  # fmt: skip
"""Tables with one row that is none, which is left out."""
EDGES = {
    "no such node": b"0,1\n0,99\n",
    "negative node": b"0,-1\n",
    "loop": b"0,1\n2,2\n",
    "three numbers": b"0,1,2\n",
    "one number": b"0\n",
    "fraction": b"0.5,1\n",
    "binary": bytes(range(256)),
    "huge number": b"0," + b"9" * 5_000 + b"\n",
    "superscript digit": "0,²\n".encode(),
}
NUMBERS = np.linspace(0, 1, 200).reshape(100, 2)
LABELS = np.array(["benign", "attack"] * 50)
ARRAYS = {
    "complex": (NUMBERS.astype(complex), LABELS),
    "text": (NUMBERS.astype("S8"), LABELS),
    "NaN": (NUMBERS * np.nan, LABELS),
    "no rows": (NUMBERS[:0], LABELS[:0]),
    "no columns": (NUMBERS[:, :0], LABELS),
    "one dimension": (NUMBERS[0], LABELS),
    "too few labels": (NUMBERS, LABELS[1:]),
    "raw labels": (NUMBERS, np.zeros(100, dtype="V4")),
}


def load(kind: str, path: Path | str, **settings: Any) -> None:
    """Plan an experiment with a data file and build its network."""
    group, others = KINDS[kind]
    size = {"nodes": 8, "flows_per_node": 5, "steps": 3}
    choice = {"kind": kind, "path": str(path), **others, **settings}
    config = NetworkExperiment.model_validate({"simulation": size, group: choice})
    plan_runs(config, [])
    SimulatedNetwork(config.model_part())


@pytest.mark.parametrize("kind", KINDS)
def test_paths_without_a_regular_file_are_refused(kind: str, tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    for path in (*PATHS, tmp_path / "pipe"):
        with refused(DataError, case=path):
            load(kind, path)


@pytest.mark.parametrize("name", sorted(FLAWED))
def test_rows_that_are_none_are_left_out(tmp_path: Path, name: str) -> None:
    path = tmp_path / "data.csv"
    path.write_bytes(TABLES[name])
    load("table", path)
    rows = read_rows(path, TableColumns())
    assert rows.label.size == 120
    assert name == "same column twice" or any(
        "skipped" in note or "dropped" in note for note in rows.notes
    )


@pytest.mark.parametrize("name", sorted(TABLES.keys() - FLAWED))
def test_damaged_tables_are_refused(tmp_path: Path, name: str) -> None:
    for ending in ("csv", "parquet", "npz"):
        path = tmp_path / f"data.{ending}"
        path.write_bytes(TABLES[name])
        with refused(DataError, path.name):
            load("table", path)


@pytest.mark.parametrize("name", EDGES)
def test_damaged_edge_lists_are_refused(tmp_path: Path, name: str) -> None:
    path = tmp_path / "edges.txt"
    path.write_bytes(EDGES[name])
    with refused(DataError, path.name):
        load("edge_list", path)


@pytest.mark.parametrize("name", ARRAYS)
def test_unusable_arrays_are_refused(tmp_path: Path, name: str) -> None:
    path = tmp_path / "table.npz"
    numbers, labels = ARRAYS[name]
    np.savez(path, X=numbers, y=labels)
    with refused(DataError, path.name):
        load("table", path, columns={"label": "y", "benign": ["benign"]})


def test_correct_files_are_accepted(tmp_path: Path) -> None:
    (tmp_path / "table.csv").write_bytes(ROWS)
    (tmp_path / "edges.txt").write_bytes(b"0,1\n1,2\n")
    np.savez(tmp_path / "table.npz", X=NUMBERS, y=LABELS)
    load("table", tmp_path / "table.csv")
    load("edge_list", tmp_path / "edges.txt")
    load("table", tmp_path / "table.npz", columns={"label": "y", "benign": ["benign"]})

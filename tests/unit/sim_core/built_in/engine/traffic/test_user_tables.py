"""Users' tables: which columns are features, how labels are compared, and which names are refused."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from rich.console import Console

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.speed.estimates.dry_run import show_dry_run
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.traffic import TableColumns
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.reading import read_rows
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.runs.simulate import simulate
from tests.support.network.real_data import data_file

N_ROWS = 400
ROW = np.arange(N_ROWS)
RNG = np.random.default_rng(1)


def write(path: Path, **columns: Any) -> Path:
    """Write a table with two features of noise; the last quarter are attacks."""
    label = np.where(ROW < 300, "BENIGN", "scan")
    noise = np.random.default_rng(2).normal(size=(2, N_ROWS))
    table = pd.DataFrame({"a": noise[0], "b": noise[1], "label": label, **columns})
    table.to_csv(path, index=False) if path.suffix == ".csv" else table.to_parquet(path)
    return path


@pytest.mark.parametrize(
    ("name", "values", "reason"),
    [
        ("Unnamed: 0", ROW * 3 % 7, "row number or identifier"),
        ("", ROW * 3 % 7, "row number or identifier"),
        ("__index_level_0__", ROW * 3 % 7, "row number or identifier"),
        ("Flow ID", ROW * 3 % 7, "row number or identifier"),
        ("n", ROW + 17, "row number or identifier"),
        ("shuffled", RNG.permutation(N_ROWS * 2)[:N_ROWS], "row number or identifier"),
        ("Timestamp", ROW * 3 % 7, "time"),
        ("moment", 1_500_000_000 + ROW // 3, "time"),
        ("Stime", 1_500_000_000_000 + ROW * 7 % 90, "time"),
        ("L4_SRC_PORT", ROW * 3 % 7, "address or port"),
        ("id.resp_p", ROW * 3 % 7, "address or port"),
        ("service", ["http", "dns"] * (N_ROWS // 2), "not numeric"),
        # measurements
        ("duration", RNG.integers(0, 10_000_000, N_ROWS), None),
        ("sorted", np.sort(RNG.integers(0, 5_000, N_ROWS)), None),
        ("free_memory", RNG.integers(1_500_000_000, 2_000_000_000, N_ROWS), None),
        ("ct_src_dport_ltm", ROW * 3 % 7, None),
        ("%", ROW * 3 % 7, None),
    ],
)
@pytest.mark.parametrize("extension", [".csv", ".parquet"])
def test_columns_that_are_not_features(
    tmp_path: Path, extension: str, name: str, values: Any, reason: str | None
):
    path = write(tmp_path / f"flows{extension}", **{name: values})
    rows = read_rows(path, TableColumns(label="label"))
    name = name or "Unnamed: 3"
    assert rows.left_out == ({} if reason is None else {name: reason})
    assert rows.numeric == (("a", "b", name) if reason is None else ("a", "b"))
    if reason not in (None, "not numeric"):
        asked_for = read_rows(path, TableColumns(label="label", numeric=(name,)))
        assert asked_for.numeric == (name,)


def test_saved_row_number_does_not_help_the_detector(tmp_path: Path, make_spec: Callable[..., Any]):
    def auroc(path: Path) -> float:
        settings = {"kind": "table", "path": str(path), "columns": {"label": "label"}}
        *_, last = simulate(make_spec(traffic=settings))
        assert last.is_last
        return float(last.metrics["auroc"])

    saved = write(tmp_path / "saved.csv", **{"Unnamed: 0": ROW})
    assert auroc(saved) == pytest.approx(auroc(write(tmp_path / "flows.csv")), abs=0.02)


@pytest.mark.parametrize("extension", [".csv", ".parquet", ".npz"])
def test_labels_are_compared_without_case_and_outer_blanks(tmp_path: Path, extension: str):
    labels = ["Benign", "BENIGN ", " Fuzzers ", "benign", "Fuzzers", "fuzzers"] * 10
    path = tmp_path / f"flows{extension}"
    if extension == ".npz":
        np.savez(path, X=RNG.normal(size=(60, 2)), y=labels)
    else:
        table = pd.DataFrame({"a": RNG.normal(size=60), "y": labels})
        table.to_csv(path, index=False) if extension == ".csv" else table.to_parquet(path)
    rows = read_rows(path, TableColumns(label="y"))
    assert rows.families == ("Fuzzers",)
    assert rows.label.tolist() == [0, 0, 1, 0, 1, 1] * 10


@pytest.mark.parametrize(
    ("columns", "message"),
    [
        ({"ignore": ["A", "c"]}, "no column A; .*did you mean a?"),
        ({"benign": ["benign", "scam"]}, "has no label scam; .*did you mean scan?"),
        ({"benign": ["begnin"]}, "benign label .*did you mean BENIGN?"),
        ({"benign": ["benign", "Normal"]}, None),
    ],
)
def test_names_that_the_file_lacks_are_refused(
    tmp_path: Path, make_config: Callable[..., Any], columns: dict[str, Any], message: str | None
):
    settings = {"path": str(write(tmp_path / "flows.csv")), "columns": {"label": "label"} | columns}
    config = make_config(traffic={"kind": "table", **settings})
    if message is None:
        make_traffic(config, Streams(1, 0))
    else:
        with pytest.raises(DataError, match=message.replace("?", r"\?")):
            make_traffic(config, Streams(1, 0))


def test_warmup_table_has_the_same_features(tmp_path: Path, make_config: Callable[..., Any]):
    path = write(tmp_path / "flows.csv", c=ROW % 9)
    warmup = write(tmp_path / "quiet.csv", c=ROW, label="Background", d=ROW % 9)
    columns = {"label": "label", "benign": ["benign", "background"]}
    settings = {"path": str(path), "warmup_path": str(warmup), "columns": columns}
    traffic = make_traffic(make_config(traffic={"kind": "table", **settings}), Streams(1, 0))
    assert traffic.feature_names == ("a", "b", "c")


def test_dry_run_lists_columns_that_are_left_out(tmp_path: Path):
    path = write(tmp_path / "flows.csv", index=ROW, **{"rate [bytes]": ROW % 7, "flag": 0})
    overrides = ["traffic=table", f"traffic.path={path}", "traffic.columns.label=label"]
    console = Console(record=True, width=200)
    show_dry_run(*compose_experiment([*overrides, "simulation.nodes=4"]), console)
    shown = console.export_text()
    assert "features     3 on a log scale: a, b, rate [bytes]\n" in shown
    assert "left out     row number or identifier: index\n" in shown
    assert "             constant in the warm-up rows: flag\n" in shown


def test_time_of_day_is_no_feature_of_a_public_data_set():
    path = data_file("samples/ton_iot_garage_door.csv")
    columns = TableColumns(label="label", symbolic=("door_state", "sphone_signal"))
    rows = read_rows(path, columns)
    assert rows.numeric == ()
    assert rows.left_out == {"ts": "time", "date": "time", "time": "time", "type": "not numeric"}

"""Tables that are replayed: CSV, Parquet and npz say the same, and what is wrong in one is named."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import TableColumns
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.reading import read_rows
from quorumlab.sim_core.errors import DataError

MakeConfig = Callable[..., NetworkConfig]
COLUMNS = TableColumns(
    label="label", time="when", node="host", bytes_transferred="size", protocol="protocol"
)


def frame(n_rows: int = 200) -> pd.DataFrame:
    """Return flows in disorder, two of five attacks."""
    row = np.arange(n_rows)
    return pd.DataFrame(
        {
            "when": pd.Timestamp("2024-05-01") + pd.to_timedelta(row * 7 % n_rows, unit="s"),
            "host": [f"10.0.0.{k % 9}" for k in row],
            "size": row * 13 % 1_000,
            "speed": np.round(np.sin(row), 6),
            "protocol": [("tcp", "UDP", "1")[k % 3] for k in row],
            "remark": ["-"] * n_rows,
            "label": [("BENIGN", "BENIGN", "scan", "BENIGN", "flood")[k % 5] for k in row],
        }
    )


def write(path: Path, table: pd.DataFrame) -> Path:
    if path.suffix == ".csv":
        table.to_csv(path, index=False)
    elif path.suffix == ".parquet":
        table.to_parquet(path)
    else:
        np.savez(path, X=table[["size", "speed"]].to_numpy(), y=(table["label"] != "BENIGN") * 1)
    return path


@pytest.mark.parametrize("zone", [None, "Europe/Rome"])
@pytest.mark.parametrize("unit", ["s", "ms", "us", "ns"])
def test_times_of_a_parquet_file_may_have_any_unit(tmp_path: Path, unit: str, zone: str | None):
    table = frame()
    table["when"] = table["when"].dt.as_unit(unit).dt.tz_localize(zone)
    rows = read_rows(write(tmp_path / "flows.parquet", table), COLUMNS)
    assert rows.timestamp.tolist() == sorted(1000 * when.timestamp() for when in table["when"])


@pytest.mark.parametrize("extension", [".csv", ".parquet"])
def test_columns_mean_what_the_map_says(tmp_path: Path, extension: str):
    table = frame()
    rows = read_rows(write(tmp_path / f"flows{extension}", table), COLUMNS)
    in_time = table.sort_values("when", kind="stable")
    assert rows.numeric == ("size", "speed"), "numbers without another meaning"
    assert np.column_stack(rows.values).tolist() == in_time[["size", "speed"]].to_numpy().tolist()
    assert rows.families == ("flood", "scan")
    expected = [{"BENIGN": 0, "flood": 1, "scan": 2}[name] for name in in_time["label"]]
    assert rows.label.tolist() == expected
    assert rows.bytes_transferred.tolist() == in_time["size"].tolist()
    assert rows.protocol.tolist() == [
        {"tcp": 6, "UDP": 17, "1": 1}[name] for name in in_time["protocol"]
    ]
    assert rows.timestamp.tolist() == [int(t.timestamp() * 1_000) for t in in_time["when"]]
    assert len(set(zip(rows.owner.tolist(), in_time["host"], strict=True))) == 9
    first = 2 if extension == ".csv" else 1
    assert rows.number.tolist() == (in_time.index + first).tolist()


def test_csv_and_parquet_give_the_same_flows(tmp_path: Path, make_config: MakeConfig):
    def flows(extension: str, columns: Any = COLUMNS) -> Any:
        path = write(tmp_path / f"flows{extension}", frame())
        settings = {"kind": "table", "path": str(path), "columns": columns}
        return make_traffic(make_config(traffic=settings), Streams(1, 0)).draw(3)

    csv, parquet = flows(".csv"), flows(".parquet")
    assert csv.x.tobytes() == parquet.x.tobytes()
    assert csv.y.tobytes() == parquet.y.tobytes()
    without_time = flows(
        ".csv", {"label": "label", "numeric": ["size", "speed"], "benign": ["BENIGN"]}
    )
    npz = flows(".npz", {})
    assert npz.x.tobytes() == without_time.x.tobytes()
    assert (npz.y > 0).tolist() == (without_time.y > 0).tolist()


# --- errors ----------------------------------------------------------------------------------

GOOD = ["when,host,size,speed,protocol,label"] + [
    f"{k},h{k % 3},{k},{k / 7:.3f},tcp,{'scan' if k % 4 == 3 else 'normal'}" for k in range(40)
]


def refusal(path: Path, columns: TableColumns = COLUMNS) -> str:
    with pytest.raises(DataError) as refused:
        read_rows(path, columns, missing="refuse")
    message = str(refused.value)
    assert path.name in message
    assert refused.value.exit_code == 2
    return message


def damaged(tmp_path: Path, row: int, line: str) -> Path:
    path = tmp_path / "flows.csv"
    path.write_text("\n".join([*GOOD[: row - 1], line, *GOOD[row:]]) + "\n", encoding="utf-8")
    return path


@pytest.mark.parametrize(
    ("line", "column"),
    [
        ("4,h1,n/a,0.5,tcp,normal", "size"),
        ("4,h1,4,nan,tcp,normal", "speed"),
        ("4,h1,4,0x1f,tcp,normal", "speed"),
        ("4,h1,4,0.5,tcp,", "label"),
        ("4,,4,0.5,tcp,normal", "host"),
        ("soon,h1,4,0.5,tcp,normal", "when"),
    ],
)
def test_wrong_cell_is_named(tmp_path: Path, line: str, column: str):
    assert f"row 6, column {column}" in refusal(damaged(tmp_path, 6, line))


def test_date_that_is_none_is_named(tmp_path: Path):
    path = write(tmp_path / "flows.csv", frame().astype({"when": str}))
    path.write_text(path.read_text().replace("2024-05-01 00:00:07", "2024-05-32"))
    assert "row 3, column when" in refusal(path)


def test_empty_cell_of_a_parquet_file_is_named(tmp_path: Path):
    table = frame()
    table.loc[16, "host"] = None
    path = write(tmp_path / "flows.parquet", table)
    assert "row 17, column host" in refusal(path)


def test_missing_column_is_named_with_those_that_there_are(tmp_path: Path):
    message = refusal(damaged(tmp_path, 6, GOOD[5]), TableColumns(label="Label"))
    assert "no column Label" in message


def test_no_benign_label_is_named_with_those_that_there_are(tmp_path: Path):
    columns = TableColumns(label="label", benign=("harmless",))
    assert "normal, scan" in refusal(damaged(tmp_path, 6, GOOD[5]), columns)


def test_second_column_of_a_name_gets_another(tmp_path: Path):
    path = damaged(tmp_path, 1, "when,host,size,size,protocol,label")
    assert read_rows(path, TableColumns(label="label")).numeric[-1] == "size_1"


@pytest.mark.parametrize("content", ["", "when,host,size,speed,protocol,label\n"])
def test_table_without_rows_is_refused(tmp_path: Path, content: str):
    (tmp_path / "flows.csv").write_text(content)
    refusal(tmp_path / "flows.csv")


@pytest.mark.parametrize("content", [b"\x00\x01\x02", b"PK\x03\x04 no archive", b"PAR1 no Parquet"])
def test_file_of_another_kind_is_refused(tmp_path: Path, content: bytes):
    (tmp_path / "flows.csv").write_bytes(content * 9)
    refusal(tmp_path / "flows.csv")


def test_pickled_objects_are_not_read(tmp_path: Path):
    y = np.array([{"a": 1}] * 20, dtype=object)
    np.savez(tmp_path / "flows.npz", X=np.zeros((20, 2)), y=y)
    assert "plain arrays" in refusal(tmp_path / "flows.npz", TableColumns(label="y"))


@pytest.mark.parametrize(
    "arrays",
    [
        {"X": np.zeros((20, 2))},
        {"X": np.zeros((20, 2)), "y": np.zeros(19)},
        {"X": np.full((20, 2), "a"), "y": np.zeros(20)},
    ],
)
def test_npz_of_other_arrays_is_refused(tmp_path: Path, arrays: dict[str, Any]):
    np.savez(tmp_path / "flows.npz", **arrays)
    assert "X" in refusal(tmp_path / "flows.npz", TableColumns(label="y"))


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({}, r"set traffic\.path"),
        ({"path": "nowhere/flows.csv"}, r"nowhere.flows\.csv.*traffic\.path"),
        ({"path": "flows.csv", "warmup_path": "no.csv"}, r"no\.csv.*traffic\.warmup_path"),
    ],
)
def test_what_is_missing_is_asked_for(
    tmp_path: Path,
    make_config: MakeConfig,
    monkeypatch: pytest.MonkeyPatch,
    settings: dict[str, Any],
    reason: str,
):
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "flows.csv", frame())
    with pytest.raises(DataError, match=reason):
        make_traffic(make_config(traffic={"kind": "table", **settings}), Streams(1, 0))

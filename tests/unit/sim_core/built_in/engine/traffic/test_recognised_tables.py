"""Tables as people have them: no key besides traffic.path, and nothing chosen in silence."""

from __future__ import annotations

import gzip
import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from quorumlab.flows.environment import TABLES_FOLDER
from quorumlab.sim_core.built_in.adapter.dry_run import describe_traffic
from quorumlab.sim_core.built_in.adapter.identity import identity
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import TableColumns
from quorumlab.sim_core.built_in.engine.traffic import make_traffic, reading
from quorumlab.sim_core.built_in.engine.traffic.reading import read_again, read_rows
from quorumlab.sim_core.built_in.engine.traffic.rows import Rows
from quorumlab.sim_core.built_in.engine.traffic.tables import open_table
from quorumlab.sim_core.errors import DataError
from tests.support.network.real_data import data_file

MakeConfig = Callable[..., NetworkConfig]
SAMPLES = {
    "cicids2017.csv": ("CIC-IDS2017", 250, {"Destination Port": "address or port"}),
    "unsw_nb15_raw.csv": ("UNSW-NB15", 290, {"sport": "address or port", "Label": "another label"}),
    "ctu13.binetflow": ("CTU-13", 21, {"StartTime": "not numeric"}),
    "kddcup99.gz": ("KDD Cup 1999", 75, {"service": "not numeric"}),
    "ton_iot_garage_door.csv": ("TON_IoT", 229, {"label": "another label", "ts": "time"}),
    "zeek_conn.log.labeled": ("Zeek", 44, {"uid": "row number or identifier"}),
}
"""Data set, benign rows, and some of the columns that are left out."""


@pytest.mark.parametrize("name", SAMPLES)
def test_samples_of_public_data_sets_are_recognised(make_config: MakeConfig, name: str) -> None:
    title, n_benign, left_out = SAMPLES[name]
    path = data_file(f"samples/{name}")
    rows = read_rows(path, TableColumns())
    assert any(note.startswith(f"recognised as {title}") for note in rows.notes), rows.notes
    assert (rows.label == 0).sum() == n_benign
    assert left_out.items() <= rows.left_out.items()
    traffic = make_traffic(make_config(traffic={"kind": "table", "path": str(path)}), Streams(1, 0))
    assert set(traffic.draw(0).y.ravel()) > {0}


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16"])
@pytest.mark.parametrize("n_before", [10, 20_000])
def test_text_that_is_not_utf_8_is_refused(tmp_path: Path, encoding: str, n_before: int) -> None:
    text = "a,b,label\n" + "1,2,benign\n" * n_before + "3,4,Web Attack \N{EN DASH} XSS\n"
    (tmp_path / "t.csv").write_text(text, encoding)
    with pytest.raises(DataError, match=r"t\.csv.*Save it as UTF-8"):
        read_rows(tmp_path / "t.csv", TableColumns())


def test_published_cic_ids_2017_gives_the_rows_of_its_copy_in_utf_8() -> None:
    published, copy = (
        read_rows(data_file(f"samples/cicids2017{ending}.csv"), TableColumns())
        for ending in ("_cp1252", "")
    )
    assert np.bincount(published.label).tolist() == [250, 2, 2, 3]
    assert (published.families, published.notes) == (copy.families, copy.notes)
    assert np.array_equal([published.label, *published.values], [copy.label, *copy.values])


@pytest.mark.parametrize("n_before", [10, 20_000])
@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_invalid_byte_of_cic_ids_2017_costs_no_row(
    tmp_path: Path, n_before: int, pack: Callable[[bytes], bytes]
) -> None:
    benign = b" Flow Duration, Label\r\n" + b"1,BENIGN\r\n" * n_before
    for day, dash in enumerate((b"\x96", "\N{REPLACEMENT CHARACTER}".encode())):
        attack = b"%d,Web Attack %s XSS\r\n" % (day + 5, dash)
        (tmp_path / f"day{day}.csv{'' if pack is bytes else '.gz'}").write_bytes(
            pack(benign + attack)
        )
    rows = read_rows(tmp_path, TableColumns())
    assert rows.families == ("Web Attack \N{REPLACEMENT CHARACTER} XSS",)
    assert (rows.label.size, rows.values[0][rows.label == 1].tolist()) == (2 * n_before + 2, [5, 6])


def frame(n: int = 200) -> pd.DataFrame:
    row = np.arange(n)
    noise = np.random.default_rng(0).normal(size=(2, n))
    label = np.where(row % 5 == 4, "scan", "benign")
    return pd.DataFrame({"size": row * 13 % 1_000, "a": noise[0], "b": noise[1], "class": label})


def saved(folder: Path, kind: str) -> Path:
    """Save the same table as a file, or a folder of two, of some kind."""
    table, path = frame(), folder / f"flows.{kind}"
    if kind == "csv":
        table.to_csv(path, index=False)
    elif kind == "csv.gz":
        path.write_bytes(gzip.compress(table.to_csv(index=False).encode()))
    elif kind == "parquet":
        table.to_parquet(path)
    elif kind == "jsonl":
        table.to_json(path, orient="records", lines=True, double_precision=15)
    elif kind == "npz":
        np.savez(path, X=table[["size", "a", "b"]].to_numpy(), y=table["class"].to_numpy(str))
    else:
        path.mkdir()
        for k, part in enumerate((table[:90], table[90:])):
            part.to_csv(path / f"day{k}.csv", index=False, sep=";")
    return path


def test_all_kinds_of_files_give_the_same_flows(tmp_path: Path, make_config: MakeConfig) -> None:
    found = set()
    for kind in ("csv", "csv.gz", "parquet", "jsonl", "npz", "folder"):
        settings = {"kind": "table", "path": str(saved(tmp_path, kind))}
        flows = make_traffic(make_config(traffic=settings), Streams(1, 0)).draw(3)
        found.add((np.round(flows.x, 4).tobytes(), flows.y.tobytes()))
    assert len(found) == 1


def lines(**changed: str) -> str:
    """Return a text of 120 rows with cells that are replaced: `row_column=cell`."""
    table = [
        ["x", "y", "label"],
        *([str(k % 7), str(k / 8), ("benign", "scan")[k % 4 == 3]] for k in range(120)),
    ]
    for place, cell in changed.items():
        row, column = place.removeprefix("r").split("_")
        table[int(row)][int(column)] = cell
    return "\n".join(map(",".join, table)) + "\n"


def rows_of_text(folder: Path, text: str, **options: Any) -> Rows:
    (folder / "t.csv").write_text(text, encoding="utf-8")
    return read_rows(folder / "t.csv", TableColumns(), **options)


def test_gaps_are_dropped_zeroed_or_refused(tmp_path: Path) -> None:
    text = lines(r3_0="", r5_1="Infinity", r9_1="NaN")
    dropped = rows_of_text(tmp_path, text)
    assert dropped.label.size == 117
    assert "rows dropped for missing values: 3 (x 1, y 2)" in dropped.notes
    zeroed = rows_of_text(tmp_path, text, missing="zero")
    assert (zeroed.values[0][2], zeroed.values[1][4], zeroed.values[1][8]) == (0, 0, 0)
    with pytest.raises(DataError, match="row 4, column x: no value"):
        rows_of_text(tmp_path, text, missing="refuse")


def test_few_lines_that_are_none_are_left_out_and_many_refused(tmp_path: Path) -> None:
    header = "x,y,label"
    text = lines() * 3
    rows = rows_of_text(tmp_path, text, missing="zero")
    assert (rows.label.size, rows.families) == (360, ("scan",))
    assert "rows dropped for missing values: 2 (label label 2)" in rows.notes
    late = lines(r3_0="1") + "x,y,label\n" + "\n".join(lines().splitlines()[1:] * 300)
    rows = rows_of_text(tmp_path, late)
    assert rows.label.size == 120 + 300 * 120
    wide = "\n".join(f"{line},7" if k % 2 else line for k, line in enumerate(lines().splitlines()))
    with pytest.raises(DataError, match="malformed"):
        rows_of_text(tmp_path, f"{header}\n{wide}")


def test_numbers_that_get_a_fraction_late_are_not_lost(tmp_path: Path) -> None:
    whole = [f"{k % 9},{('benign', 'scan')[k % 2]}" for k in range(30_000)]
    rows = rows_of_text(tmp_path, "\n".join(["x,label", *whole, "0.5,scan"]))
    assert rows.label.size == 30_001
    assert rows.values[0][-1] == 0.5


def test_feature_that_tells_everything_gets_a_warning(
    tmp_path: Path, make_config: MakeConfig
) -> None:
    table = frame()
    table["leak"] = (table["class"] == "scan") * 5.0 + table["a"] / 100
    table.to_csv(tmp_path / "t.csv", index=False)
    settings = {"kind": "table", "path": str(tmp_path / "t.csv")}
    recording: Any = make_traffic(make_config(traffic=settings), Streams(1, 0))
    assert "leak alone separates attacks" in recording.recording.warnings[-1]


def test_few_benign_rows_are_enough(tmp_path: Path, make_config: MakeConfig) -> None:
    table = frame(60)
    table["class"] = ["benign"] * 6 + ["scan"] * 54
    table.to_csv(tmp_path / "t.csv", index=False)
    settings = {"kind": "table", "path": str(tmp_path / "t.csv")}
    recording: Any = make_traffic(make_config(traffic=settings), Streams(1, 0))
    assert "only 5 benign rows for the warm-up" in recording.recording.notes


def test_a_table_cannot_read_other_files(tmp_path: Path) -> None:
    import duckdb

    secret = tmp_path / "secret.csv"
    shutil.copy(saved(tmp_path, "csv"), secret)
    with open_table(tmp_path / "flows.csv", {}) as table:
        for statement in (
            f"SELECT * FROM read_csv('{secret}')",
            f"COPY flows TO '{tmp_path}/new.csv'",
            "SELECT * FROM read_csv('https://example.org/a.csv')",
            "INSTALL httpfs",
            "SET enable_external_access = true",
        ):
            with pytest.raises(duckdb.Error):
                table.connection.execute(statement)
    assert json.dumps([p.name for p in tmp_path.iterdir()])
    assert not (tmp_path / "new.csv").exists()


def test_columns_go_by_name_in_a_folder_with_odd_names(tmp_path: Path) -> None:
    folder = tmp_path / "label=other"
    folder.mkdir()
    rows = [f"{k},{k * 100},{('benign', 'scan')[k % 3 == 0]}" for k in range(30)]
    turned = [",".join((b, a, c)) for a, b, c in (row.split(",") for row in rows)]
    (folder / "a[1].csv").write_text("\n".join(["a,b,label", *rows]))
    (folder / "a1.csv").write_text("\n".join(["b,a,label", *turned]))
    (folder / "empty.csv").touch()
    found = read_rows(folder, TableColumns(numeric=("a", "b")))
    assert found.label.size == 60
    assert (found.values[1] == 100 * found.values[0]).all()


def test_words_late_in_a_column_cost_no_rows(tmp_path: Path) -> None:
    text = "x,Label\n" + "".join(f"{k % 9},0\n" for k in range(30_000)) + "3,attack\n" * 200
    rows = rows_of_text(tmp_path, text)
    assert (rows.label.size, (rows.label > 0).sum()) == (30_200, 200)


def test_lines_within_quotes_are_part_of_a_cell(tmp_path: Path) -> None:
    cell = '"see\n1,2,scan\nabove"'
    text = "x,y,note,label\n" + f"1,2,{cell},benign\n3,4,-,scan\n" * 20_000
    assert rows_of_text(tmp_path, text).label.size == 40_000


def test_labels_of_iot_23_are_separated_by_blanks(tmp_path: Path) -> None:
    names = [
        "ts",
        "id.orig_h",
        "conn_state",
        "orig_bytes",
        "tunnel_parents   label   detailed-label",
    ]
    kinds = ("(empty)   Benign   -", "(empty)   Malicious   DDoS")
    rows = [f"{k}.5\t10.0.0.1\tSF\t{k % 7}\t{kinds[k % 2]}" for k in range(40)]
    text = "\n".join(["#separator \\x09", "\t".join(["#fields", *names]), *rows, "#close\t2020"])
    found = rows_of_text(tmp_path, text)
    assert (found.families, found.numeric) == (("Malicious",), ("orig_bytes",))


def test_table_out_of_a_spreadsheet(tmp_path: Path) -> None:
    rows = [
        f"{k % 7},{k % 10};{k / 4};{('ok', 'bad')[k % 3 == 0]}".replace(".", ",") for k in range(60)
    ]
    text = "\n".join(["Firewall March;;", "duration;bytes;verdict", *rows])
    (tmp_path / "README.txt").write_text("About these files, and more")
    (tmp_path / "t.csv").write_text(text)
    found = read_rows(tmp_path, TableColumns(label="verdict", benign=("ok",)))
    assert found.numeric == ("duration", "bytes")
    assert found.values[0][:3].tolist() == [0.0, 1.1, 2.2]


def test_no_label_is_made_up(tmp_path: Path) -> None:
    text = "x,size\n" + "\n".join(f"{k},{('-', '0', 'k')[k % 3]}" for k in range(60))
    with pytest.raises(DataError, match=r"traffic\.columns\.label"):
        rows_of_text(tmp_path, text)
    named = text.replace("size", "class").replace("0\n", "fine\n")
    with pytest.raises(DataError, match="column class: no row has a benign label"):
        rows_of_text(tmp_path, named.replace(",0", ",fine"))


def test_large_tables_are_read_once_and_mapped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path, folder = saved(tmp_path, "csv"), tmp_path / "shared"
    folder.mkdir()
    alone = read_rows(path, TableColumns())
    monkeypatch.setattr(reading, "MIN_SHARED_BYTES", 10)
    monkeypatch.setenv(TABLES_FOLDER, str(folder))
    read_again()
    first = read_rows(path, TableColumns())
    read_again()
    monkeypatch.setattr(reading, "open_table", None)
    second = read_rows(path, TableColumns())
    for found in (first, second):
        assert isinstance(found.values[0].base, np.memmap)
        for name, value in vars(alone).items():
            np.testing.assert_equal(getattr(found, name), value)
    read_again()


def test_large_table_is_read_although_its_folder_cannot_be_renamed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: Path) -> None:
        raise PermissionError("Windows refuses this while a file in the folder is open")

    path = saved(tmp_path, "csv")
    alone = read_rows(path, TableColumns())
    monkeypatch.setattr(reading, "MIN_SHARED_BYTES", 10)
    monkeypatch.setenv(TABLES_FOLDER, str(tmp_path))
    monkeypatch.setattr(Path, "rename", refuse)
    read_again()
    np.testing.assert_equal(read_rows(path, TableColumns()).values, alone.values)
    read_again()


def test_of_larger_files_rows_are_taken_evenly(tmp_path: Path) -> None:
    text = "x,label\n" + "".join(f"{k},{('benign', 'scan')[k % 5 == 0]}\n" for k in range(300_000))
    rows = rows_of_text(tmp_path, text, max_mb=1)
    every = -(-len(text) // 1_000_000)
    assert f"the files are large: one row in {every} is used, see traffic.max_mb" in rows.notes
    assert rows.label.size == 300_000 // every


@pytest.mark.parametrize(
    ("before", "separator", "cell", "value"),
    [
        ("Report,,\n,,\n", ",", '"1,133"', 1_133),
        ("# Exported: today\n# by me\n", ",", "1133.5", 1_133.5),
        ("sep=;\n", ";", "1.133,5", 1_133.5),
        ("", "\t", "1\u202f133", 1_133),
        ("   \n", ",", "-1133", -1_133),
    ],
)
def test_forms_that_spreadsheets_save(
    tmp_path: Path, before: str, separator: str, cell: str, value: float
) -> None:
    rows = [f"{k % 7}|{cell}|{('benign', 'scan')[k % 3 == 0]}" for k in range(60)]
    text = "\n".join(["x|size|label", *rows]).replace("|", separator)
    found = rows_of_text(tmp_path, before + text)
    assert found.label.size == 60
    assert found.values[found.numeric.index("size")].tolist() == [value] * 60


def test_nsl_kdd_is_a_table_too_without_its_difficulty() -> None:
    rows = read_rows(data_file("nsl-kdd/KDDTest+.txt"), TableColumns())
    assert (rows.label == 0).sum() == 9_711
    assert rows.left_out["difficulty"] == "another label"
    assert "src_bytes" in rows.numeric


def test_data_sets_of_users_are_recognised_first(tmp_path: Path, make_config: MakeConfig) -> None:
    table = frame().rename(columns={"class": "verdict"})
    table.to_csv(tmp_path / "flows.csv", index=False, header=False)
    entry = {
        "title": "ours",
        "columns": ["verdict", "size"],
        "names": "size a b verdict",
        "label": "verdict",
        "benign": "BENIGN",
        "ignore": ["B"],
    }
    own = tmp_path / "ours.yaml"
    own.write_text(json.dumps([entry]))  # JSON is YAML
    settings = {
        "kind": "table",
        "path": str(tmp_path / "flows.csv"),
        "catalogue": str(own),
    }
    config = make_config(traffic=settings)
    traffic = make_traffic(config, Streams(1, 0))
    assert (traffic.feature_names, traffic.families) == (("size", "a"), ("scan",))
    before = identity(config)
    own.write_text(json.dumps([entry | {"ignore": []}]))
    assert make_traffic(config, Streams(1, 0)).feature_names == ("size", "a", "b")
    assert identity(config) != before
    own.write_text(json.dumps([entry | {"lable": "x"}]))
    with pytest.raises(DataError, match=r"ours.yaml: .*lable"):
        make_traffic(config, Streams(1, 0))
    own.write_text("a: [")
    with pytest.raises(DataError, match=r"ours.yaml .*catalogue"):
        make_traffic(config, Streams(1, 0))


def test_a_column_that_names_attackers_is_no_column_of_nodes(
    tmp_path: Path, make_config: MakeConfig
) -> None:
    table = frame()
    table["who"] = np.where(table["class"] == "scan", "attacker", "ours")
    table.to_csv(tmp_path / "flows.csv", index=False)
    settings = {"kind": "table", "path": str(tmp_path / "flows.csv"), "split": "column"}
    config = make_config(traffic=settings | {"columns": {"node": "who"}}, simulation={"nodes": 2})
    told = [note.text for note in describe_traffic(config) if note.is_warning]
    assert any(text.startswith("1 of these values have attacks only") for text in told)

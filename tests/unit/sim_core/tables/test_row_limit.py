"""The reader of tables stops at a limit on rows, in every format."""

import gzip
from pathlib import Path

import pandas as pd
import pytest

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.tables import formats
from quorumlab.tasks.read_table import read_table

WRITERS = {
    "text": lambda frame: f"Title\n\n{frame.to_csv(index=False)}".encode() + b",\n" * 2_000,
    "gzip": lambda frame: gzip.compress(frame.to_csv(index=False).encode()),
    "parquet": lambda frame: frame.to_parquet(),
    "lines": lambda frame: frame.to_json(orient="records", lines=True).encode(),
    "records": lambda frame: frame.to_json(orient="records").encode(),
    "columns": lambda frame: frame.to_json().encode(),
    "index": lambda frame: frame.to_json(orient="index").encode(),
    "split": lambda frame: frame.to_json(orient="split").encode(),
}


def table(n_rows):
    return pd.DataFrame({"a": range(n_rows), "b": 0.5})


@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
def test_limit_is_exact_and_no_long_table_is_built(write, monkeypatch):
    assert len(formats.read_cells(write(table(5)), max_rows=5).frame) == 5
    with pytest.raises(UserError, match="more than 5 rows"):
        formats.read_cells(write(table(6)), max_rows=5)
    monkeypatch.delattr(formats, "cells_of_rows")
    monkeypatch.delattr(formats, "cells_of_frame")
    with pytest.raises(UserError, match="more than 5 rows"):
        formats.read_cells(write(table(2_000)), max_rows=5)


def test_workbook_and_parquet_in_parts_have_the_limit(tmp_path):
    table(6).to_parquet(tmp_path / "parts", partition_cols=["a"])
    for source in (tmp_path / "parts", Path(__file__).with_name("files") / "results.xlsx"):
        with pytest.raises(UserError, match="more than 5 rows"):
            read_table(str(source), (), tmp_path, max_rows=5)

"""Replay of NSL-KDD: the published files, and errors in them."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import NslKddTraffic
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.nsl_kdd import (
    COLUMNS,
    NUMERIC,
    nsl_kdd_files,
    read_nsl_kdd,
)
from quorumlab.sim_core.errors import DataError
from tests.support.network.real_data import data_set

TEST, TRAIN = "KDDTest+.txt", "KDDTrain+_20Percent.txt"
LINE = ",".join(["0", "tcp", "http", "SF", *["1"] * 37, "normal", "21"])


@pytest.fixture(scope="module")
def folder() -> Path:
    return data_set("nsl_kdd")


@pytest.fixture
def source(folder: Path, make_config: Callable[..., NetworkConfig]) -> Callable[..., Any]:
    """Return a function from settings to a source."""

    def make(**settings: Any) -> Any:
        traffic = {"kind": "nsl_kdd", "path": str(folder), **settings}
        return make_traffic(make_config(traffic=traffic), Streams(1, 0))

    return make


@pytest.mark.parametrize(
    ("file", "published"),
    [(TRAIN, [13_449, 9_234, 2_289, 209, 11]), (TEST, [9_711, 7_460, 2_421, 2_885, 67])],
)
def test_files_have_the_published_rows_of_each_family(
    folder: Path, file: str, published: list[int]
):
    rows = read_nsl_kdd(folder / file)
    table = pd.read_csv(folder / file, names=COLUMNS)
    assert rows.families == ("dos", "probe", "r2l", "u2r")
    assert np.bincount(rows.label).tolist() == published
    assert ((rows.label == 0) == (table["label"] == "normal")).all()
    assert (np.column_stack(rows.values) == table[list(NUMERIC)].to_numpy()).all()
    assert rows.bytes_transferred.tolist() == table["src_bytes"].tolist()


def test_benign_training_rows_start_the_detectors(source: Any, folder: Path):
    traffic = source()
    table = pd.read_csv(folder / TRAIN, names=COLUMNS)
    benign = table.loc[table["label"] == "normal", list(NUMERIC)]
    varying = benign.loc[:, benign.nunique() > 1]
    assert traffic.feature_names == tuple(varying.columns)
    expected = (varying - varying.mean()) / varying.std(ddof=0)
    np.testing.assert_allclose(traffic.warmup()[0], expected, rtol=1e-3, atol=1e-4)


def test_warmup_rows_of_the_same_file_are_not_replayed(source: Any):
    recording = source(warmup_file=TEST, warmup_share=0.3).recording
    assert len(recording.pool_number) == round(0.3 * 9_711)
    rows = [*recording.pool_number.tolist(), *recording.number.tolist()]
    assert sorted(rows) == list(range(1, 22_545))


def test_folder_is_the_path_or_that_of_the_environment(
    folder: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setenv("QUORUMLAB_DATA", str(folder.parent))
    assert nsl_kdd_files(NslKddTraffic()) == (folder / TEST, folder / TRAIN)
    monkeypatch.setenv("QUORUMLAB_DATA", "/nowhere")
    assert nsl_kdd_files(NslKddTraffic(path=str(folder))) == (folder / TEST, folder / TRAIN)
    monkeypatch.delenv("QUORUMLAB_DATA")
    with pytest.raises(DataError, match=r"traffic\.path=FOLDER, or QUORUMLAB_DATA"):
        nsl_kdd_files(NslKddTraffic())


# --- errors ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("normal", "unheard_of", "row 2, column label"),
        ("SF,1", "SF,NaN", "row 2, column src_bytes"),
        (",21", "", "damaged or not the published file: SHA-256 is .*"),
    ],
)
def test_wrong_line_is_named(tmp_path: Path, old: str, new: str, message: str):
    path = tmp_path / TEST
    path.write_text("\n".join([LINE, LINE.replace(old, new, 1), LINE]), encoding="utf-8")
    with pytest.raises(DataError, match=f"{message}[:,]") as refused:
        read_nsl_kdd(path)
    assert str(path) in str(refused.value)


def test_one_changed_byte_is_refused(folder: Path, tmp_path: Path):
    content = (folder / TEST).read_bytes()
    (tmp_path / TEST).write_bytes(content.replace(b",0.04,", b",0.05,", 1))
    with pytest.raises(DataError, match="SHA-256"):
        read_nsl_kdd(tmp_path / TEST)


def test_missing_file_is_named(source: Any, tmp_path: Path):
    (tmp_path / TEST).write_text(LINE)
    with pytest.raises(DataError, match=r"KDDTrain.*traffic\.path"):
        source(path=str(tmp_path))

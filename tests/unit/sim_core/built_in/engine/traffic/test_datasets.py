"""The registry of data sets has the digests of the published files."""

from __future__ import annotations

import hashlib

import pytest

from quorumlab.sim_core.built_in.engine.traffic.datasets import DATASETS, Dataset, find_files
from tests.support.network.real_data import data_set


@pytest.mark.parametrize("dataset", DATASETS.values(), ids=DATASETS)
def test_registry_has_the_digest_of_the_real_files(dataset: Dataset):
    for path, sha256 in dataset.files.items():
        content = (data_set(dataset.name) / path).read_bytes()
        assert hashlib.sha256(content).hexdigest() == sha256, path


def test_runs_find_data_where_fetch_puts_it_by_default(tmp_path, monkeypatch):
    monkeypatch.delenv("QUORUMLAB_DATA", raising=False)
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "data" / "nsl-kdd" / "KDDTest+.txt"
    file.parent.mkdir(parents=True)
    file.touch()
    assert find_files(DATASETS["nsl_kdd"], None, [file.name])[0].samefile(file)

"""Built-in data sets with their sources, licences and checksums."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.hashing import cached_sha256

STREAMS = {
    "ec2_network_in_257a54": "realAWSCloudwatch/ec2_network_in_257a54.csv",
    "ec2_network_in_5abac7": "realAWSCloudwatch/ec2_network_in_5abac7.csv",
    "elb_request_count_8c0756": "realAWSCloudwatch/elb_request_count_8c0756.csv",
    "iio_us-east-1_i-a2eb1cd9_NetworkIn": "realAWSCloudwatch/iio_us-east-1_i-a2eb1cd9_NetworkIn.csv",
    "ec2_request_latency_system_failure": "realKnownCause/ec2_request_latency_system_failure.csv",
}
"""Supported streams of the Numenta Anomaly Benchmark, and their paths in `data`."""

LABELS = "labels/combined_windows.json"
"""NAB's label file. Its checksum covers the supported streams only."""


@dataclass(frozen=True)
class Dataset:
    """A data set that can be fetched, checked and replayed."""

    name: str
    title: str
    folder: str
    """Subfolder of QUORUMLAB_DATA."""
    repository: str
    commit: str
    licence: str
    citation: str
    files: dict[str, str]
    """SHA-256 of each file, by relative path."""
    upstream: str = ""
    """Folder of the files in the repository, with a trailing slash."""


NSL_KDD = Dataset(
    name="nsl_kdd",
    title="NSL-KDD: labelled connections of a testbed, attacks of four families",
    folder="nsl-kdd",
    repository="jmnwong/NSL-KDD-Dataset",
    commit="9d544d0eb9b87d7e2f43ff65733bdb644631d12f",
    licence="research use with citation (University of New Brunswick); the mirror names no licence",
    citation="Tavallaee, Bagheri, Lu, Ghorbani: A Detailed Analysis of the KDD CUP 99 Data Set, IEEE CISDA 2009",
    files={
        "KDDTest+.txt": "fa46b0935342616aa83b7c2578db355b6a7aaabbc492248172c7a1e8b7ab8f84",
        "KDDTrain+_20Percent.txt": "7ea86479faab5ca2190b7f18b4982fb058ce5bf2b46e0e1017d0d9ef90f9c16e",
    },
)
SMTP = Dataset(
    name="smtp",
    title="smtp of ADBench: three features of mail connections of KDD Cup 1999, 30 attacks",
    folder="adbench",
    repository="Minqi824/ADBench",
    commit="3dac8221081e190f157d78e93bfa8867f90d0965",
    licence="BSD-2-Clause",
    citation="Han, Hu, Huang, Jiang, Zhao: ADBench: Anomaly Detection Benchmark, NeurIPS 2022, arXiv 2206.09426; KDD Cup 1999 Data, UCI",
    files={
        "34_smtp.npz": "d2569fc9bc12115419e3f5b37d19921e10e6c26e5ad1e61064cfb0fbc402dfdd",
    },
    upstream="adbench/datasets/Classical/",
)
NAB = Dataset(
    name="nab",
    title="Numenta Anomaly Benchmark: telemetry of five machines with labelled anomalies",
    folder="nab",
    repository="numenta/NAB",
    commit="ea702d75cc2258d9d7dd35ca8e5e2539d71f3140",
    licence="MIT",
    citation="Ahmad, Lavin, Purdy, Agha: Unsupervised real-time anomaly detection for streaming data, Neurocomputing 262, 2017, doi 10.1016/j.neucom.2017.04.070",
    files={
        "LICENSE.txt": "0a0b4d0b10cb1f7ed9ab2993ef93defc03447e6eba9daca1315dd32dae4877e3",
        "data/realAWSCloudwatch/ec2_network_in_257a54.csv": "39104b08f2e0a673b5137eb7681897fcadf0955fedf565740a6a94edc63a81a4",
        "data/realAWSCloudwatch/ec2_network_in_5abac7.csv": "c27ef93f582af63bf42e80d804764cbe64ae987620f3cfab5477d6ebb3c6157e",
        "data/realAWSCloudwatch/elb_request_count_8c0756.csv": "74c26574a01ca9fb89dddb5021e2e13c3a93eb25dc640438a9acb1ceb00f1021",
        "data/realAWSCloudwatch/iio_us-east-1_i-a2eb1cd9_NetworkIn.csv": "f115fbe6542159eed5612445bfa620708a28ab6b41349d1432bb15c3a3b8414d",
        "data/realKnownCause/ec2_request_latency_system_failure.csv": "98378580aa80157e057c61d59d81daddccc6c65a2c0c800e3f01f603b8215c3f",
        "labels/combined_windows.json": "79bed83e88ede00fa944b70558d680eb81d9feb085ca44159a30a4e625450f04",
    },
)
DATASETS = {dataset.name: dataset for dataset in (NSL_KDD, SMTP, NAB)}


def data_folder(given: Path | None = None) -> Path:
    """Return the folder of all data sets: as given, QUORUMLAB_DATA, or ./data."""
    return (given or Path(os.environ.get("QUORUMLAB_DATA") or "data")).expanduser()


def find_files(dataset: Dataset, path: str | None, files: Sequence[str]) -> tuple[Path, ...]:
    """Return the paths of a data set's files in `path`, or else in `data_folder`.

    For a single-file data set, `path` may be the file itself.

    Raises:
        DataError: a file is missing.
    """
    wanted = " and ".join(dict.fromkeys(files))
    fetch = f"download with: quorumlab data fetch {dataset.name}"
    if path is not None:
        folder = Path(path).expanduser()
        if folder.is_file() and len(dataset.files) == 1:
            return (folder,)
    else:
        folder = data_folder() / dataset.folder
    paths = tuple(folder / name for name in files)
    for found in paths:
        if not found.is_file():
            raise DataError(
                f"data file not found: {found.absolute()}. For the folder with {wanted}, set "
                f"traffic.path=FOLDER, or QUORUMLAB_DATA to the folder that contains {dataset.folder} ({fetch})"
            )
    return paths


def require_published(path: Path, sha256: str, content: bytes | None = None) -> None:
    """Check the SHA-256 of a file, or of `content` if given, against the published one.

    Raises:
        DataError: its SHA-256 differs, or it cannot be read.
    """
    try:
        found = cached_sha256(path) if content is None else hashlib.sha256(content).hexdigest()
    except OSError as error:
        raise DataError(f"data file {path} cannot be read: {error.strerror}") from error
    if found != sha256:
        raise DataError(
            f"{path} is damaged or not the published file: SHA-256 is {found}, expected {sha256}. "
            "Fetch it again, or replay it as traffic=table"
        )


def known_labels(content: bytes) -> bytes:
    """Return a label file of the benchmark with the known streams only.

    Raises:
        ValueError: it is not a JSON object.
    """
    labels = json.loads(content)
    if not isinstance(labels, dict):
        raise ValueError("not a JSON object")
    known = {key: value for key, value in labels.items() if key in STREAMS.values()}
    return json.dumps(known, indent=1).encode()

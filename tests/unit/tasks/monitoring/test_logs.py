"""The log of an experiment says which run a record is about, and contains no password."""

from __future__ import annotations

import json
import logging
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest

from quorumlab.sim_core.config import LoggingConfig
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.monitoring import logs
from quorumlab.tasks.monitoring.logs import LogTarget, about_run, open_log

LOG = logging.getLogger("quorumlab.tests")


def target(folder: Path, settings: LoggingConfig) -> LogTarget:
    return LogTarget(settings=settings, folder=folder, experiment="mine")


@pytest.mark.parametrize("kind", ["json", "human"])
def test_log_has_context_and_no_password(
    tmp_path: Path, make_spec: Callable[..., RunSpec], kind: str
) -> None:
    settings = LoggingConfig.model_validate({"format": kind})
    spec = make_spec(replicate=3)
    with open_log(target(tmp_path, settings)), about_run(spec, 7):
        LOG.debug("left out")
        LOG.info("no answer from %s", "postgresql+psycopg://me:s3cr3t@host/db")
    [line] = (tmp_path / "quorumlab.log").read_text().splitlines()
    assert "postgresql+psycopg://me:***@host/db" in line
    if kind == "json":
        record = json.loads(line)
        assert (record["experiment"], record["replicate"], record["step"]) == ("mine", 3, 7)
    else:
        assert line.endswith("replicate=3 step=7]")


def test_full_file_is_kept_under_another_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logs, "MAX_BYTES", 10_000)
    driver = target(tmp_path, LoggingConfig())
    with open_log(driver), open_log(driver, is_worker=True):
        for number in range(200):
            LOG.warning("message %d", number)
    files = sorted(tmp_path.glob("quorumlab.log*"), reverse=True)
    assert len(files) > 2
    assert max(path.stat().st_size for path in files) <= 11_000
    lines = "".join(path.read_text() for path in files).splitlines()
    written = Counter(int(line.partition("message ")[2].split()[0]) for line in lines)
    assert written == Counter(dict.fromkeys(range(200), 2))


def test_frequent_messages_are_sampled(tmp_path: Path) -> None:
    with open_log(target(tmp_path, LoggingConfig())):
        for number in range(1_000):
            LOG.info("message %d", number)
    assert len((tmp_path / "quorumlab.log").read_text().splitlines()) == 100 + 9

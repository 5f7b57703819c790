"""The log of an experiment says which run a record is about, and contains no password."""

from __future__ import annotations

import json
import logging
import re
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from logging.handlers import BufferingHandler
from pathlib import Path

import pytest

from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.settings import LoggingConfig
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.tasks.monitoring import logs
from quorumlab.tasks.monitoring.logs import LogTarget, about_run, open_log

ROOT = logging.getLogger("quorumlab")
LOG = BothLoggers("quorumlab.tests")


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


@pytest.fixture
def callers_handler() -> Iterator[BufferingHandler]:
    """Return a handler for a program to install. Its loggers are restored afterwards."""
    handler, loggers = BufferingHandler(100), [logging.root, ROOT, LOG.logger]
    levels = [logger.level for logger in loggers]
    yield handler
    for logger, level in zip(loggers, levels, strict=True):
        logger.removeHandler(handler)
        logger.setLevel(level)


@pytest.mark.parametrize("with_handler", ["", "quorumlab"])
@pytest.mark.parametrize("with_level", ["", "quorumlab", "quorumlab.tests"])
@pytest.mark.parametrize("level", ["DEBUG", "WARNING", "ERROR"])
def test_calling_program_gets_what_it_gets_without_the_file(
    tmp_path: Path,
    callers_handler: BufferingHandler,
    with_handler: str,
    with_level: str,
    level: str,
) -> None:
    def received() -> list[str]:
        callers_handler.flush()
        for each in (logging.DEBUG, logging.INFO, logging.WARNING):
            LOG.log(each, "a message")
        return [record.levelname for record in callers_handler.buffer]

    logging.getLogger(with_handler).addHandler(callers_handler)
    logging.getLogger(with_level).setLevel(level)
    usual = received()
    with open_log(target(tmp_path, LoggingConfig())):
        assert received() == usual
    assert received() == usual
    levels = ["DEBUG", "INFO", "WARNING", "ERROR"]
    assert usual == levels[levels.index(level) : -1]
    lines = (tmp_path / "quorumlab.log").read_text().splitlines()
    assert [line.split()[1] for line in lines] == ["INFO", "WARNING"]


def test_no_module_logs_past_the_file() -> None:
    package = Path(logs.__file__).parents[2]
    plain = re.compile(r'getLogger\(("quorumlab|__name__)')
    files = [
        file for name in ("flows", "tasks", "sim_core") for file in (package / name).rglob("*.py")
    ]
    assert files
    assert [file for file in files if plain.search(file.read_text("utf-8"))] == []


def test_experiments_of_threads_may_end_in_any_order(tmp_path: Path) -> None:
    before = ROOT.level, ROOT.propagate, list(ROOT.handlers)
    with ExitStack() as first, ExitStack() as second:
        first.enter_context(open_log(target(tmp_path / "a", LoggingConfig())))
        second.enter_context(open_log(target(tmp_path / "b", LoggingConfig())))
        first.close()
        LOG.info("still written")
    assert "still written" in (tmp_path / "b/quorumlab.log").read_text()
    assert (ROOT.level, ROOT.propagate, ROOT.handlers) == before


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs a device that is always full")
def test_full_disk_prints_no_traceback(capsys, monkeypatch):
    monkeypatch.setattr(logging, "raiseExceptions", True)
    file = logs.LogFile("/dev/full")
    file.handle(logging.makeLogRecord({"msg": "a run has ended"}))
    assert capsys.readouterr().err == ""
    with pytest.raises(OSError, match="No space"):
        file.close()

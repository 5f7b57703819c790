"""A unit test that starts a process or a server fails: such tests belong into `tests/integration`."""

from __future__ import annotations

import socket
import sys
from collections.abc import Iterator
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any

import pytest

STARTS = {"subprocess.Popen", "os.fork", "os.posix_spawn", "os.system"}
ALLOWED = ("git", "uname")  # an experiment records its commit and platform
_guarding = False


def _refuse(event: str, args: tuple[Any, ...]) -> None:
    if not _guarding:
        return
    if event in STARTS and str(args[0]) not in ALLOWED:
        raise AssertionError(f"a unit test starts a process: {args[0]}")
    if event == "socket.bind" and args[0].family in (socket.AF_INET, socket.AF_INET6):
        raise AssertionError(f"a unit test starts a server on {args[1]}")


def _refuse_start(process: BaseProcess) -> None:
    raise AssertionError(f"a unit test starts a process: {process.name}")


sys.addaudithook(_refuse)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Keep two workers from compiling the same kernels at once, which takes each of them a minute.

    One begins with the tests that compile, and the others with long tests that need no kernel.
    """
    first = ("test_smoke.py", "test_posteriors.py", "test_detector_contract.py", "/analysis/")
    items.sort(key=lambda item: [part not in item.nodeid for part in first])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Refuse new processes and servers while a test of this folder runs, and its fixtures."""
    global _guarding
    if Path(__file__).parent not in item.path.parents:
        return (yield)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BaseProcess, "start", _refuse_start)
        _guarding = True
        try:
            return (yield)
        finally:
            _guarding = False

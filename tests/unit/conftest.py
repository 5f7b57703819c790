"""A unit test that starts a process or a server fails: such tests belong into `tests/integration`."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any

import pytest

ALLOWED = ("git", "uname")  # an experiment records its commit and platform


def _refuse(*what: object, **_: object) -> None:
    raise AssertionError(f"a unit test starts a process or a server: {what}")


def _guard(patch: pytest.MonkeyPatch) -> None:
    """Replace the ways to start either. An audit hook would slow down every call of `id`."""
    start, bind = subprocess.Popen.__init__, socket.socket.bind

    def start_allowed(self: Any, args: Any, *more: Any, **options: Any) -> None:
        if args[0] not in ALLOWED:
            _refuse(args)
        start(self, args, *more, **options)

    def bind_locally(self: socket.socket, address: Any) -> None:
        is_pair = sys._getframe(1).f_code.co_name.endswith("socketpair")  # as Windows makes one
        if self.family in (socket.AF_INET, socket.AF_INET6) and not is_pair:
            _refuse(address)
        bind(self, address)

    patch.setattr(subprocess.Popen, "__init__", start_allowed)
    patch.setattr(socket.socket, "bind", bind_locally)
    patch.setattr(BaseProcess, "start", _refuse)
    for name in {"fork", "system"} & set(dir(os)):
        patch.setattr(os, name, _refuse)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Keep two workers from compiling the same kernels at once, which takes each of them a minute.

    One begins with the tests that compile, and the others with long tests that need no kernel.
    """
    first = ("test_smoke.py", "test_posteriors.py", "test_detector_contract.py", "/analysis/")
    items.sort(key=lambda item: [part not in item.nodeid for part in first])


def _guarded(item: pytest.Item) -> Iterator[None]:
    if Path(__file__).parent not in item.path.parents:
        return (yield)
    with pytest.MonkeyPatch.context() as patch:
        _guard(patch)
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Iterator[None]:
    """Refuse new processes and servers while the fixtures of a test of this folder are made.

    The teardown is not guarded. That of a worker's last test also stops the servers of the whole
    session, which integration tests may have started.
    """
    return (yield from _guarded(item))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Refuse new processes and servers while a test of this folder runs."""
    return (yield from _guarded(item))

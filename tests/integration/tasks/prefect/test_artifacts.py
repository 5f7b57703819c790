"""Progress that is still being sent to Prefect when a flow ends leaves no traceback."""

from __future__ import annotations

import threading
from typing import Any

import httpx
import pytest

from quorumlab.tasks.prefect import progress_artifact
from quorumlab.tasks.prefect.progress_artifact import ProgressArtifact


@pytest.mark.parametrize(("is_over", "errors"), [(True, []), (False, [RuntimeError])])
def test_closed_client_is_an_error_only_during_the_flow(
    monkeypatch: pytest.MonkeyPatch, is_over: bool, errors: list[type[Exception]]
) -> None:
    client = httpx.Client()
    sending, closed = threading.Event(), threading.Event()
    raised: list[Any] = []

    def send(*_: Any, **__: Any) -> None:
        sending.set()
        closed.wait()
        client.get("http://127.0.0.1:9")

    monkeypatch.setattr(threading, "excepthook", raised.append)
    monkeypatch.setattr(progress_artifact, "create_progress_artifact", send)
    monkeypatch.setattr(progress_artifact, "CLOSE_SECONDS", 0.01)
    progress = ProgressArtifact(10)
    assert sending.wait(60)
    if is_over:
        progress.close()
    client.close()
    closed.set()
    progress._thread.join(60)
    assert [each.exc_type for each in raised] == errors

"""Answer one request, and end the child process that has answered it. `server` decides where that happens."""

from __future__ import annotations

import gc
import json
import os
import sys
import time
from typing import IO, NoReturn, cast

from .. import opened
from ..ending import (
    THREAD_STOPPED,
    Files,
    end_program,
    files_being_written,
    flush_files,
    freeze_objects,
    wait_for_threads,
)
from ..messages import Request, Response
from ..protocol import ALMOST_ANSWERED, ANSWERED, format_error
from ..system.forkserver import leave_forkserver
from ..system.processes import exit_like, peak_rss_mb, seconds_of_children
from .target import Target


def prepare_forks() -> Files:
    """Leave nothing that each child would do again. Return the files that are open for writing."""
    flush_files()
    freeze_objects()
    gc.collect()  # it empties Python's lists of spare objects, which lie on many pages
    return files_being_written()


def after_child(exit_code: int, responses: IO[bytes]) -> None:
    """Complete the response of a child that has ended. If it has died, die in the same way."""
    if exit_code == ALMOST_ANSWERED:
        # The child's files are complete now, so quorumlab may have its last response.
        responses.write(b"\n")
        responses.flush()
    elif exit_code != ANSWERED:
        exit_like(exit_code)


def finish_and_exit(
    last: Response, responses: IO[bytes], before: Files, *, is_server: bool = False
) -> NoReturn:
    """Complete the model's files, send the last response, and exit.

    Python's full shutdown is slow, so it happens only if a file is open that was not `before`. The line
    of the last response is then left open, and counts when this process has ended. So does a server's.
    """
    has_ended = wait_for_threads()
    end_program()
    if not has_ended and "warnings" in last:
        last = {"error": THREAD_STOPPED, "own_variables": opened.own_variables()}
    if "opened" in last:
        last["opened"] = opened.report()
    if not has_ended or files_being_written() <= before:
        send(responses, last, end=b"" if is_server else b"\n")
        os._exit(ALMOST_ANSWERED if is_server else ANSWERED)
    send(responses, last, end=b"")
    gc.unfreeze()
    sys.exit(ALMOST_ANSWERED)


def answer(model: Target, request: Request, responses: IO[bytes]) -> Response:
    """Send all responses to a request but the last, and return that."""
    used = cpu_seconds()
    last = Response()
    opened.begin()
    leave_forkserver()
    try:
        with model.own_log(request):
            for last in (
                model.execute(request)
                if request
                else [cast("Response", dict(model.describe(), done=True))]
            ):
                if "done" not in last and "error" not in last:
                    send(responses, last)
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the result of that run
        return {"error": format_error(error), "own_variables": opened.own_variables()}
    return last | {
        "cpu_seconds": cpu_seconds() - used,
        "rss_mb": peak_rss_mb(),
        "opened": opened.report(),
        "own_variables": opened.own_variables(),
    }


def send(stream: IO[bytes], message: Request | Response, end: bytes = b"\n") -> None:
    """Write one line of JSON. NaN and infinities are written as Python reads them."""
    stream.write(json.dumps(message).encode() + end)
    stream.flush()


def cpu_seconds() -> float:
    """Return the CPU time of this process and its finished children."""
    return time.process_time() + seconds_of_children()

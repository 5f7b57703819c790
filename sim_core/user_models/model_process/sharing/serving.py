"""Answer the requests that have `sharing`.

With `sharing="shared"`, the fork reads the following requests itself, while the server waits. When the
fork ends, the server reads on, so the worker need not know whether a run is the first of its fork. Before
any other request, the worker sends the task `sharing`, which ends the fork.

With `sharing="alone"`, the fork answers only one request. That is the repeat which checks a shared run.
"""

from __future__ import annotations

import atexit
import json
import os
from functools import partial
from typing import IO, NoReturn

from .. import forking, opened
from ..answering import after_child, answer, finish_and_exit, prepare_forks, send
from ..calling.loading import ImportedTwice
from ..ending import Files, files_being_written
from ..messages import Request, Response
from ..protocol import ALMOST_ANSWERED, ANSWERED
from ..target import Target
from .conditions import obstacle_to_sharing
from .fork import SharedFork


def answer_about_sharing(model: Target, responses: IO[bytes]) -> None:
    """Answer the task `sharing` in the server, and say whether the model may share a fork."""
    with opened.unnoticed():
        obstacle = obstacle_to_sharing(model.module_name)
    send(responses, {"done": True, "not_shared": obstacle or ""})


class SharingServer:
    """The server's side of shared forks. No module refers to it, so it is not in its own record."""

    def __init__(self, model: Target, requests: IO[bytes], responses: IO[bytes]) -> None:
        self._model = model
        self._requests = requests
        self._responses = responses
        self._is_ending = False

    def start_fork(self, request: Request) -> None:
        """Fork for a request, and wait until that fork has ended."""
        if request["isolation"] != "fork":
            send(self._responses, {"error": "a library that a run has imported rules out forks"})
            return
        inherited = prepare_forks()
        child = forking.start_fork()
        if child == 0:
            self._serve(request, inherited)
        after_child(forking.exit_code_of(child), self._responses)

    def _serve(self, request: Request, inherited: Files) -> NoReturn:
        atexit._clear()  # noqa: SLF001 - these handlers clean up what later runs need
        fork = SharedFork(self._abandon)
        is_shared = request["sharing"] == "shared"
        if is_shared:
            fork.record((request["known"] or {}).get("own", ()), [self._model])
        while True:
            last = fork.run(partial(self._answer, request))
            if "error" in last or not fork.has_record or not files_being_written() <= inherited:
                self._is_ending = True
                last["ends_shared_fork"] = is_shared
                # The response counts after the exit, so the time of a repeat includes all its cost.
                finish_and_exit(last, self._responses, inherited, is_server=True)
            may_go_on = fork.clean_up()
            last["ends_shared_fork"] = not may_go_on
            send(self._responses, last)
            line = self._requests.readline() if may_go_on else b""
            if not line:
                os._exit(ANSWERED)
            request = json.loads(line)
            if request["task"] == "sharing":  # the server completes this line after our end
                send(self._responses, {"done": True}, end=b"")
                os._exit(ALMOST_ANSWERED)

    def _answer(self, request: Request) -> Response:
        try:
            with self._model.late_imports.watching() as cost:
                last = answer(self._model, request, self._responses)
        except ImportedTwice:
            self._abandon("it cannot be imported twice")
        return last | cost

    def _abandon(self, reason: str) -> NoReturn:
        if self._is_ending:  # a response may have begun, and must not be completed
            os._exit(1)
        send(self._responses, {"error": reason})
        os._exit(ANSWERED)

"""What a worker knows about the shared fork of one model (`model_process/sharing`)."""

from __future__ import annotations

from quorumlab.sim_core.user_models.model_process.messages import Request, Response
from quorumlab.sim_core.user_models.process import ModelProcess

MIN_ENDS = 2
"""The first run may end its fork only because it imports something that the later ones have."""
RUNS_PER_END = 100
"""A new shared fork has to record all objects, which costs as much as dozens of ordinary forks."""
ENDS_TOO_OFTEN = "the runs change a library, or something else that cannot be restored"


class SharedFork:
    """Whether a shared fork may be reading the requests, and whether there should be further ones."""

    def __init__(self) -> None:
        self._process: ModelProcess | None = None
        self._of_libraries: str | None = None
        self._n_runs = 0
        self._n_ends = 0

    def obstacle(self, process: ModelProcess) -> str | None:
        """Return why the model's runs must not share a fork, or None if they may."""
        if self._of_libraries is None:
            self.end()
            self._of_libraries = _ask_about_sharing(process)["not_shared"]
        if self._n_ends >= max(MIN_ENDS, self._n_runs / RUNS_PER_END):
            return ENDS_TOO_OFTEN
        return self._of_libraries or None

    def expect(self, request: Request, process: ModelProcess) -> None:
        """Prepare for a request. Only a shared run may reach the shared fork."""
        if request.get("sharing") == "shared":
            self._process = process
            self._n_runs += 1
        else:
            self.end()

    def note(self, response: Response) -> None:
        """Take note of a response."""
        if response.get("ends_shared_fork"):
            self._n_ends += 1

    def end(self) -> None:
        """Let the model's process take the next request itself."""
        if self._process is not None and self._process.is_usable():
            _ask_about_sharing(self._process)
        self._process = None


def _ask_about_sharing(process: ModelProcess) -> Response:
    (response,) = process.ask({"task": "sharing"}, lambda: None)
    return response

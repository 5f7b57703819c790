"""Choose where a run starts: in a fork of the model's process, or in a new interpreter.

No run may see what an earlier one has left in global variables. A new interpreter for each run ensures
that, but imports the model again, which takes seconds with Mesa. A fork of the imported model is as
clean and far quicker. But it loses the threads of its parent, and shares its sockets and locks.

`Forks.isolation` decides, in this order:

1. The setting `isolation` wins: `fork`, `process`, or `none` for no isolation at all.
2. If the model's import has left an obstacle, such as a thread, runs get a new interpreter.
   `model_process/forking.py` looks for these obstacles.
3. Without `/proc`, as on macOS, not all obstacles can be seen. So five steps are run once in a fork and
   once in a new interpreter. Forks are used if both give the same numbers in time.
4. Otherwise runs get a fork.

Neither test finds every library that rejects a fork. For example, Numba compiles a parallel function with
a signature at the import, and its OpenMP layer then ends each fork that calls it. So if a fork crashes,
`Forks.give_up` switches to new interpreters, and the run or trial starts over. If the interpreter crashes
too, the fork was not the cause, and `Forks.take_back` lets later runs have forks again.

No function is exempt from isolation, because code that provably keeps no state could not even use
NumPy. `ExternalRun._run` (`run.py`) is what notices a crash and starts the run over.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.user_models.model_process.messages import Description, Request, Response

STEPS = 5
SPARE_SECONDS = 3.0
Ask = Callable[[Request, Callable[[], None]], Iterable[Response]]


class Forks:
    """What is known about the forks of one model's process."""

    is_proved: bool | None = None
    """Whether a fork has agreed with a new interpreter. None if they were not compared, and False also
    once forks are given up."""
    _was_proved: bool | None = None
    _has_crashed = False
    _is_second_try = False

    def isolation(
        self, request: Request, model: Description, ask: Ask, import_seconds: float
    ) -> str:
        """Return the user's choice, or else the quickest isolation that is exact.

        A trial of the model is isolated even with `isolation=none`, so that it leaves no state to the runs.
        """
        chosen = request["isolation"]
        is_trial = request["task"] or request.get("is_protected")
        if chosen is not None and not (chosen == "none" and is_trial):
            return chosen
        if model.get("obstacle_to_fork"):
            return "process"
        is_python = request["binding"]["kind"] not in ("command", "program")
        if is_python and model.get("is_fork_unchecked") and self.is_proved is None:
            self.is_proved = _agree(request, ask, 2 * import_seconds + SPARE_SECONDS)
        return "process" if self.is_proved is False else "fork"

    def begin_request(self) -> bool:
        """Forget how the last request ended. Return whether this one is the first after `give_up`."""
        is_second_try = self._is_second_try
        self._has_crashed = False
        self._is_second_try = False
        return is_second_try

    def note_crash(self, *, was_killed: bool) -> None:
        """Note that a signal has ended a fork which the user has not asked for.

        On Linux, SIGKILL comes from a user or from a lack of memory. But Apple's libraries reject a
        fork with it too, and there the short test has spoken for forks.
        """
        self._has_crashed = not was_killed or bool(self.is_proved)

    def give_up(self) -> bool:
        """If the last request has crashed in a fork, go on with interpreters.

        Returns:
            Whether forks are given up now, so that the request deserves another try.
        """
        if not self._has_crashed:
            return False
        self._was_proved = self.is_proved
        self.is_proved = False
        self._has_crashed = False
        self._is_second_try = True
        return True

    def take_back(self) -> None:
        """Go on with forks, because the second try has crashed in an interpreter too."""
        self.is_proved = self._was_proved


def time_limit(
    seconds: float, reason: str, error: type[Exception] = ModelFailed
) -> Callable[[], None]:
    """Return a function that raises an error once some time has passed."""
    end = time.monotonic() + seconds

    def poll() -> None:
        if time.monotonic() > end:
            raise error(reason)

    return poll


def _agree(request: Request, ask: Ask, seconds: float) -> bool:
    """Return whether a short run ends in time in a fork, and as it does in a new interpreter."""
    short = request | {"task": None, "saves": False, "resume": None, "is_protected": True}
    short["steps"] = min(request["steps"], STEPS)
    ends = set()
    for isolation in ("fork", "process"):
        try:
            *_, last = ask(
                short | {"isolation": isolation}, time_limit(seconds, "it takes too long")
            )
        except ModelFailed:  # if the run fails too, it says so
            return False
        ends.add(json.dumps([last["metrics"], last["series"]], sort_keys=True))
    return len(ends) == 1

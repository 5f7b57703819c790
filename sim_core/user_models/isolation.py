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

The test in step 3 is short, and can miss a library that rejects a fork later. So if a fork then
crashes, `Forks.give_up` switches to new interpreters, and the run starts over.

No function is exempt from isolation, because code that provably keeps no state could not even use
NumPy. `ExternalRun._run` (`run.py`) is what notices a crash and starts the run over.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.user_models.model_process.messages import Description, Request, Response

STEPS, SPARE_SECONDS = 5, 3.0
Ask = Callable[[Request, Callable[[], None]], Iterable[Response]]


class Forks:
    """What is known about the forks of one model's process."""

    is_proved: bool | None = None
    """Whether a fork has agreed with a new interpreter. None if they were not compared."""

    def isolation(
        self, request: Request, model: Description, ask: Ask, import_seconds: float
    ) -> str:
        """Return the user's choice, or else the quickest isolation that is exact.

        A trial of the model is isolated even with `isolation=none`, so that it leaves no state to the runs.
        """
        chosen, is_trial = request["isolation"], request["task"] or request.get("is_protected")
        if chosen is not None and not (chosen == "none" and is_trial):
            return chosen
        if model.get("obstacle_to_fork"):
            return "process"
        is_python = request["binding"]["kind"] not in ("command", "program")
        if is_python and model.get("is_fork_unchecked") and self.is_proved is None:
            self.is_proved = _agree(request, ask, 2 * import_seconds + SPARE_SECONDS)
        return "process" if self.is_proved is False else "fork"

    def give_up(self) -> bool:
        """After a signal has ended a run, go on with interpreters if only the short test spoke for forks.

        Apple's libraries reject a fork with various signals, among them SIGKILL. If the signal had
        another cause, such as a lack of memory, the interpreter gets it too, and the run fails.

        Returns:
            Whether forks are given up now, so that the run deserves another try.
        """
        if not self.is_proved:
            return False
        self.is_proved = False
        return True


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
    short["steps"], ends = min(request["steps"], STEPS), set()
    for isolation in ("fork", "process"):
        try:
            *_, last = ask(
                short | {"isolation": isolation}, time_limit(seconds, "it takes too long")
            )
        except ModelFailed:  # if the run fails too, it says so
            return False
        ends.add(json.dumps([last["metrics"], last["series"]], sort_keys=True))
    return len(ends) == 1

"""Run a model's steps with checkpoints, or from one.

The checkpoint of a step is a snapshot from a few steps earlier, and evidence of the steps since.
A resumed run must repeat them exactly. So nothing is simulated beyond a checkpoint to make it.
"""

from __future__ import annotations

import base64
import hashlib
import inspect
import json
import os
import random
import stat
import time
import zlib
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from . import global_state, opened, pickling, written
from .collections_log import DATA
from .collectors import collectors_of
from .generators import generator_states, set_generator_states, state_of
from .libraries import copy
from .loading import own_modules
from .protocol import Unusable, Values, doubt
from .stepping import Driver

CHECKED_STEPS = 3
FIRST_SECONDS = 10.0
"""Unless the user sets an interval, the least time before a run's first checkpoint, and between two."""
TIME_SHARE = 0.01
"""Share of a run's time that such checkpoints may take."""
MAX_BYTES = 2**29
STARTS_OVER = "Interrupted runs start over, or from an earlier checkpoint, because the model cannot be saved: {subjects}."


class Schedule:
    """Decides when to take a snapshot."""

    def __init__(self, every: int | None, horizon: int, now: float) -> None:
        self.every, self.horizon = every, horizon
        self._began, self._due = now, now + FIRST_SECONDS
        self._cost = 0.0

    def checkpoint_after(self, step: int, now: float) -> int | None:
        """Return the step of the checkpoint that needs a snapshot after this step, if any."""
        end = min(step + CHECKED_STEPS, self.horizon)
        if self.every:
            due = min(step - step % self.every + self.every, self.horizon)
            return due if due <= end else None
        is_long = now - self._began >= max(FIRST_SECONDS, self._cost / TIME_SHARE)
        return end if now >= self._due or (end == self.horizon and is_long) else None

    def taken(self, began: float, now: float) -> None:
        """Note the time of a snapshot."""
        self._cost = now - began
        self._due = now + max(FIRST_SECONDS, self._cost / TIME_SHARE)


def run_steps(driver: Driver, request: Values, module: str) -> Iterator[Values]:
    """Yield the metrics of each step until the model stops, and checkpoints."""
    if request["resume"] is not None:
        _resume(driver, request["resume"]["state"])
        yield {"resumed": True}
    schedule = Schedule(request["checkpoint_every"], request["steps"], time.monotonic())
    saves, due, snapshot, evidence = request["saves"], None, b"", list[str]()
    while driver.length < request["steps"] and driver.running:
        now = time.monotonic()
        if saves and due is None and (due := schedule.checkpoint_after(driver.length, now)):
            try:
                take = partial(_snapshot, driver, module)
                can_fork = request["isolation"] == "fork" and not _saves_itself(driver.model)
                snapshot, evidence = _in_fork(take) if can_fork else take(), []
            except Exception as error:  # noqa: BLE001 - any object can refuse in its own way
                reason = f"{error!s:.200}" or type(error).__name__
                driver.report.warn(doubt("cannot-save", STARTS_OVER, [reason]))
                saves, due = False, None
            schedule.taken(now, time.monotonic())
        metrics = driver.step()
        yield {"step": driver.length, "metrics": metrics}
        if due is not None:
            evidence.append(_evidence(driver.model, metrics))
        if due == driver.length:
            header = json.dumps({"evidence": evidence, **_place()}).encode()
            state = base64.b64encode(header + b"\n" + snapshot).decode("ascii")
            yield {"step": due, "checkpoint": state, "opened": opened.report()}
            due = None


def _in_fork(take: Callable[[], bytes]) -> bytes:
    """Take a snapshot in a child process: once its `__dict__` is read, an object stays slower.

    Raises:
        ValueError: with the child's reason.
    """
    reading, writing = os.pipe()
    generators = generator_states()
    if (child := os.fork()) == 0:
        set_generator_states(generators)  # Python and Numba seed theirs anew in a fork
        code = 1
        try:
            with os.fdopen(writing, "wb") as pipe:
                try:
                    pipe.write(take())
                    code = 0
                except Exception as error:  # noqa: BLE001 - the parent raises it
                    pipe.write((str(error) or type(error).__name__).encode())
        finally:
            os._exit(code)
    os.close(writing)
    with os.fdopen(reading, "rb") as answer:
        content = answer.read()
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code != 0:
        raise ValueError(content.decode() if code == 1 else f"saving it ended with code {code}")
    return content


def _snapshot(driver: Driver, module: str) -> bytes:
    """Return the state of the run: the model, what its code remembers, and the files it has written."""
    own = set(own_modules(module))
    saved = driver.model.save() if _saves_itself(driver.model) else None
    state: Values
    if isinstance(saved, (bytes, bytearray, memoryview)):
        state = {
            "saved": bytes(saved),
            "driver": {"length": driver.length, "report": driver.report, "members": driver.members},
            "collected": {
                name: {key: vars(each)[key] for key in DATA if key in vars(each)}
                for name, each in collectors_of(driver.model).items()
            },
        }
    else:
        state = {"driver": vars(driver), "variables": global_state.variables(own)}
    state["generators"], state["written"] = generator_states(), dict(opened.written)
    state["changes"] = written.saved_changes(MAX_BYTES)
    content = zlib.compress(pickling.dumps(state, own), 1)
    if len(content) > MAX_BYTES:
        raise ValueError(f"it has more than {MAX_BYTES >> 20} MiB")
    return content


def _resume(driver: Driver, checkpoint: str) -> None:
    """Put a new model into the state of a checkpoint.

    Raises:
        Unusable: it does not repeat the recorded steps.
    """
    header, _, compressed = base64.b64decode(checkpoint).partition(b"\n")
    then, now, content = json.loads(header), _place(), zlib.decompress(compressed)
    if then["copy"].encode() in content and then["root"] != now["root"]:
        raise Unusable("it holds paths, and the project has moved")
    # The model may hold paths into its copy of the project. All copies have names of one length.
    state = pickling.loads(content.replace(then["copy"].encode(), now["copy"].encode()))
    files = state.get("files", {})  # a checkpoint of 0.2.0 has only these
    written.restore(
        state.get("changes") or {n: (stat.S_IFREG | 0o644, c) for n, c in files.items()}
    )
    opened.written.update(state["written"])
    vars(driver).update(state["driver"])
    if "saved" in state:
        driver.model.load(state["saved"])
        for name, collector in collectors_of(driver.model).items():
            collector.__dict__.update(state.get("collected", {}).get(name, {}))
    global_state.set_variables(state.get("variables", {}))
    set_generator_states(state["generators"])
    for expected in then["evidence"]:
        if _evidence(driver.model, driver.step()) != expected:
            place = "save() and load()" if "saved" in state else "the model and its modules"
            raise Unusable(f"a restored run takes other steps, so some state is outside {place}")


def _place() -> dict[str, str]:
    top = Path(copy()["top"])
    return {"copy": top.name, "root": f"{top.parent}{copy()['root']}"}


def _saves_itself(model: Any) -> bool:
    """Return whether a model has `save()` and `load(state)`, and not other methods of those names."""
    try:
        inspect.signature(model.save).bind()
        (state,) = inspect.signature(model.load).bind(b"").arguments
    except (AttributeError, TypeError, ValueError):
        return False
    takes_file = "path" in state or "file" in state
    return getattr(model.load, "__self__", None) is model and not takes_file


def _evidence(model: Any, metrics: Values) -> str:
    """Return a hash of a step's metrics, and of the generators, which show what metrics do not yet."""
    held = list(getattr(model, "__dict__", {}).values())
    states = [repr(each.getstate()) for each in held if type(each) is random.Random]
    states += [
        repr(each.bit_generator.state) for each in held if hasattr(type(each), "bit_generator")
    ]
    states += map(state_of, generator_states())
    return hashlib.sha256(repr((sorted(metrics.items()), sorted(states))).encode()).hexdigest()

"""One run of a user's model: its request, and its responses as progress."""

from __future__ import annotations

import base64
import hashlib
import math
from collections.abc import Callable, Generator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.metrics.names import stored_name
from quorumlab.sim_core.models.external.outputs import MAX_PRINTED_BYTES, files_to_keep
from quorumlab.sim_core.models.external.parameters import call_of
from quorumlab.sim_core.models.external.pool import process_of
from quorumlab.sim_core.models.external.repeat import Repeat
from quorumlab.sim_core.models.external.settings import DEFAULT_STEPS, ExternalSettings
from quorumlab.sim_core.simulation import Arrays, ExecutionOptions, Progress, Replicate

Values = dict[str, Any]


def seed_of(seed: int, replicate: int) -> int:
    """Return a replicate's seed, which is below 2**32 and the same at every point.

    >>> seed_of(1, 0), seed_of(1, 1)
    (996108454, 1553053142)
    """
    digest = hashlib.sha256(f"{seed}:{replicate}".encode()).digest()
    return int.from_bytes(digest[:4], "little")


class ExternalRun:
    """One run of a user's model. It starts with the first call of `advance`."""

    def __init__(
        self, settings: ExternalSettings, replicate: Replicate, options: ExecutionOptions
    ) -> None:
        """Find or start the model's process.

        Raises:
            ModelFailed: the model cannot be loaded, or has changed since the experiment began.
        """
        self._settings, self._replicate, self._options = settings, replicate, options
        self._step = 0 if replicate.state is None else int(replicate.state["step"])
        self._seed = seed_of(replicate.seed, replicate.number)
        self._after_step: Callable[[int], None] = lambda _: None
        self._process = process_of(settings.python, settings.program)
        self._description = self._process.description
        if self._description["code"] != settings.code:
            raise ModelFailed(f"{settings.program} has changed since the experiment began")
        self._call = call_of(settings, self._description)
        self._repeat = Repeat() if options.is_checked and settings.check_seed else None
        self._responses = self._ask(
            settings.isolation or self._description.get("isolation", "fork")
        )
        self._results: dict[str, float] = {}

    def advance(self, to_step: int, after_step: Callable[[int], None]) -> list[Progress]:
        """Read the model's responses up to `to_step`.

        Raises:
            ModelFailed: the model has failed.
        """
        self._after_step, first = after_step, self._step
        steps: dict[int, dict[str, float]] = {}
        state, done = None, Values()
        for response in self._responses:
            if self._repeat is not None:
                self._repeat.note(response)
            self._step = response.get("step", to_step)
            if "checkpoint" in response:
                state = _state(response)
            else:
                self._results = {
                    stored_name(name): value for name, value in response["metrics"].items()
                }
                done = response if "done" in response else done
                if "length" not in done and first < self._step:  # a driver has sent its steps
                    steps[self._step - 1] = self._results
            if state is not None and state["step"] == to_step < self._settings.simulation.steps:
                break
        self._step = to_step
        series = {
            stored_name(name): np.array(values) for name, values in done.get("series", {}).items()
        }
        details, files = self._finish(done) if done else ({"seed": self._seed}, {})
        return [
            Progress(
                results={k: None if math.isnan(v) else v for k, v in self._results.items()},
                state=state,
                metrics=_by_name(steps, first, to_step) | series,
                cpu_seconds=done.get("cpu_seconds", 0.0),
                rss_mb=done.get("rss_mb", 0.0),
                details=details,
                files=files,
            )
        ]

    def _finish(self, done: Values) -> tuple[Values, dict[str, bytes]]:
        """Return the details and files of the run, and repeat it if it is the one to be checked."""
        details: Values = {"seed": self._seed}
        files, too_large = files_to_keep(
            self._process.printed(MAX_PRINTED_BYTES), done["tables"], {}
        )
        warnings = [*self._call.warnings, *done["warnings"], *too_large]
        if (length := done.get("length", done.get("step"))) is not None:
            details["length"] = length
        if length == 0:
            warnings.append("The model took no step, because `running` was false from the start.")
        if length == DEFAULT_STEPS and done.get("is_running") and self._description["stops"]:
            warnings.append(
                f"Some runs ended at step {length}, before the model stopped by itself. "
                "For longer runs, raise simulation.steps."
            )
        if self._repeat is not None:
            details |= self._repeat.verdict(self._ask("process"), self._seed_advice())
        warnings += details.get("warnings", [])
        return details | {"warnings": warnings} if warnings else details, files

    def _seed_advice(self) -> str:
        if self._call.seed_parameter or self._description["kind"] == "program":
            return (
                "Look for a generator without a seed, the clock, or a loop over a set of objects."
            )
        if self._description["kind"] == "command":
            return "Pass {seed} in the command."
        return "Give the model a parameter `seed`, or name its own with seed_parameter=NAME."

    def _ask(self, isolation: str) -> Generator[Values]:
        """Send the run request and yield the model's responses."""
        settings, call = self._settings, self._call
        request = {
            "parameters": call.parameters,
            "classes": settings.classes,
            "seed": self._seed,
            "seed_parameter": call.seed_parameter,
            "seed_type": call.seed_type,
            "replicate": self._replicate.number,
            "steps": settings.simulation.steps,
            "checkpoint_every": self._options.checkpoint_every if settings.checkpoints else None,
            "resume": _resume(self._replicate.state),
            "collect": settings.collect.model_dump(),
            "isolation": isolation,
            "known": self._description.get("known"),
        }
        try:
            yield from self._process.ask(
                request, lambda: self._after_step(self._step), self._options.memory_mb
            )
        except ModelFailed as error:
            values = {**settings.parameters, "seed": self._seed}
            text = f"{error}\n  with " + ", ".join(
                f"{name}={value!r}" for name, value in values.items()
            )
            if call.seed_parameter and "'int' object has no attribute" in text:
                text += f"\n  If {call.seed_parameter} must be a generator, set seed_type=numpy or seed_type=random"
            if isolation == "fork" and any(name in text for name in ("SIGSEGV", "SIGABRT", "fork")):
                text += "\n  If a library does not survive a fork, set isolation=process"
            raise ModelFailed(text) from error


def _state(response: Values) -> Arrays:
    saved = np.frombuffer(base64.b64decode(response["checkpoint"]), dtype=np.uint8)
    return {key: np.array(response[key]) for key in ("step", "length") if key in response} | {
        "state": saved
    }


def _resume(state: Arrays | None) -> Values | None:
    if state is None:
        return None
    saved = base64.b64encode(state["state"].tobytes()).decode()
    return {key: int(state[key]) for key in ("step", "length") if key in state} | {"state": saved}


def _by_name(
    steps: dict[int, dict[str, float]], first: int, last: int
) -> dict[str, NDArray[np.float64]]:
    """Return each metric's values for steps `first` to `last - 1`, with NaN for missing ones."""
    series: dict[str, NDArray[np.float64]] = {}
    for step, metrics in steps.items():
        for name, value in metrics.items():
            if name not in series:
                series[name] = np.full(last - first, np.nan)
            series[name][step - first] = value
    return series

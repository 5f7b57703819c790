"""One run of a user's model: its request, and its responses as progress."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Generator
from dataclasses import replace
from typing import Any

import numpy as np

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.messages import listed
from quorumlab.sim_core.metrics.names import stored_name
from quorumlab.sim_core.models.external.ahead import note_time, take_answer
from quorumlab.sim_core.models.external.outputs import MAX_PRINTED_BYTES, Collected, RunFolder
from quorumlab.sim_core.models.external.pool import host_of
from quorumlab.sim_core.models.external.repeat import Repeat
from quorumlab.sim_core.models.external.request import model_seed, request_for
from quorumlab.sim_core.models.external.resuming import Saved, prove
from quorumlab.sim_core.models.external.settings import (
    DEFAULT_STEPS,
    ExternalSettings,
    isolation_of,
)
from quorumlab.sim_core.models.external.steps import Steps, by_name, one_by_one
from quorumlab.sim_core.runs.run_files import PRINTED
from quorumlab.sim_core.simulation import ExecutionOptions, Progress, Replicate
from quorumlab.sim_core.versions.manifest import Opened

Values = dict[str, Any]
PROGRAM_EVERY = 50
"""Default steps between the checkpoints of a program, which cannot time them."""
PROOF_SHARE = 0.02
"""Share of a run's time so far that trying a default checkpoint in a fresh process may take."""
KEPT_RESPONSES = 5
"""Steps that a resumed run repeats to check its seed."""
SPLICED = (
    "Some runs gave other numbers when they started over, so their early steps are of another "
    "attempt than their results."
)


class ExternalRun:
    """One run of a user's model. It starts with the first call of `advance`."""

    def __init__(
        self,
        settings: ExternalSettings,
        replicate: Replicate,
        options: ExecutionOptions,
        *,
        is_dry: bool = False,
    ) -> None:
        """Find or start the model's process. A dry run takes no checkpoints and records nothing.

        Raises:
            ModelFailed: the model cannot be loaded, or an input has changed since the checkpoint.
        """
        self._settings, self._replicate, self._options = settings, replicate, options
        self._saved = Saved() if replicate.state is None else Saved.of(replicate.state)
        self._step, self._results = self._saved.step, self._saved.results
        self._seed = model_seed(settings, replicate)
        self._after_step: Callable[[int], None] = lambda _: None
        self._host = host_of(settings)
        self._process = self._host.process()
        self._description = self._process.description
        self._call = self._host.call(settings)
        self._folder = RunFolder(self._host, settings.parameters, self._saved, is_dry=is_dry)
        self._isolation = isolation_of(settings, self._description)
        self._warnings = list(self._call.warnings)
        self._saves = not is_dry and self._can_save()
        self._verdict, earlier = self._saved.verdict, self._saved.first_responses
        is_checked = earlier or (options.is_checked and replicate.state is None)
        self._repeat = Repeat(earlier) if is_checked and settings.check_seed else None
        self._began = time.monotonic()
        self._answer = take_answer(self._host, settings, replicate)
        self._responses = self._run() if self._answer is None else iter([self._answer])

    def advance(self, to_step: int, after_step: Callable[[int], None]) -> list[Progress]:
        """Read the model's responses up to its next checkpoint, whatever `to_step`, or to its end.

        Raises:
            ModelFailed: the model has failed.
        """
        del to_step
        self._after_step, first, horizon = after_step, self._step, self._settings.simulation.steps
        tables: list[Steps] = []
        saved, done = None, Values()
        for response in self._responses:
            if self._repeat is not None:
                self._repeat.note(response)
            self._step = response.get("step", horizon)
            if "checkpoint" not in response:
                self._results = _results(response)
                done = response if "done" in response else done
                if "length" not in done:  # otherwise a driver has sent its steps
                    tables.append(Steps.of(response, self._step))
            elif first < self._step and (saved := self._save(response)) and saved.step < horizon:
                metrics = by_name(tables, first, saved.step)
                return [Progress({}, saved.arrays(), metrics, step=saved.step)]
        self._step = horizon
        series = {
            stored_name(name): np.array(values) for name, values in done.get("series", {}).items()
        }
        ahead_seconds = done.get("wall_seconds", 0.0)
        note_time(self._host, ahead_seconds or time.monotonic() - self._began)
        details, collected = self._finish(done)
        if saved is not None:
            delivered = dict(self._folder.delivered)
            saved = replace(saved, first_responses=[], verdict=self._verdict, appended=delivered)
        return [
            Progress(
                results={k: None if math.isnan(v) else v for k, v in self._results.items()},
                state=None if saved is None else saved.arrays(),
                metrics=by_name(tables, first, horizon) | series,
                cpu_seconds=done.get("cpu_seconds", 0.0),
                ahead_seconds=ahead_seconds,
                rss_mb=done.get("rss_mb", 0.0),
                details=details,
                files=collected.files,
                large_files=collected.large_files,
                outputs=collected.outputs,
                step=horizon,
            )
        ]

    def _can_save(self) -> bool:
        """Return whether the run takes checkpoints. Warn if the user's interval has no effect."""
        wanted, is_program = self._settings.checkpoints, self._description["kind"] == "program"
        can_save = bool(wanted if is_program else self._description.get("is_stepwise"))
        if not (can_save or wanted is False or self._options.times_checkpoints):
            needed = "checkpoints=true" if is_program else "a class with step()"
            self._warnings.append(
                f"checkpoint.every needs {needed}, so interrupted runs start over."
            )
        return can_save and wanted is not False

    def _run(self) -> Generator[Values]:
        """Yield the responses after the checkpoint. If that does not hold, simulate up to it again."""
        saved = self._saved
        saves = self._saves and self._host.cannot_resume is None
        if saved.step and self._settings.checkpoints is not False:
            responses = self._ask(self._request(self._isolation, saved, saves=saves))
            try:
                if self._description["kind"] != "program":
                    next(responses)  # comes when the recorded steps have been repeated
            except ModelFailed as error:
                reason = str(error).partition("\n")[0]
                self._warnings.append(
                    f"Some runs started over, as their checkpoint failed: {reason}."
                )
            else:
                yield from responses
                return
        self._folder.start_over()
        responses = self._ask(self._request(self._isolation, saves=saves))
        for response in one_by_one(responses) if saved.step else responses:
            if "done" in response or response["step"] > saved.step:
                yield response
            elif (
                response["step"] == saved.step > 0
                and "metrics" in response
                and repr(_results(response)) != repr(saved.results)
            ):
                self._warnings.append(SPLICED)

    def _save(self, response: Values) -> Saved | None:
        """Return a checkpoint with all else that the run needs later, or None if it is of no use."""
        saved = Saved(
            response["step"], response["checkpoint"], self._results, verdict=self._verdict
        )
        is_cheap = self._host.start_seconds <= PROOF_SHARE * (time.monotonic() - self._began)
        is_due = is_cheap or not self._options.times_checkpoints
        if is_due and self._description["kind"] != "program":
            request = self._request(self._isolation, saved) | {"steps": saved.step}
            prove(self._host, self._settings, request, lambda: self._after_step(self._step))
        if self._host.cannot_resume is not None:
            return None
        self._folder.at_checkpoint(Opened(**response.get("opened", {})))
        return replace(
            saved,
            inputs=dict(self._folder.manifest),
            appended=dict(self._folder.delivered),
            beginnings=dict(self._folder.beginnings),
            first_responses=self._repeat.expected[:KEPT_RESPONSES] if self._repeat else [],
        )

    def _finish(self, done: Values) -> tuple[Values, Collected]:
        """Return the details and files of the run, and repeat it if it is the one to be checked."""
        opened = Opened(**done["opened"])
        is_lasting = self._description["kind"] == "program" or "holds_files" in done
        collected = self._folder.at_end(
            opened, may_write=self._answer is None, is_lasting=is_lasting
        )
        details: Values = {"seed": self._seed}
        if self._folder.manifest:
            details["inputs"] = self._folder.manifest
        outputs = collected.outputs.entries if collected.outputs else ()
        if appended := [output.name for output in outputs if output.kind == "appended"]:
            details["appended"] = appended
        if not self._answer and (printed := self._process.printed(MAX_PRINTED_BYTES)):
            collected.files[PRINTED] = printed
        collected.add_tables(done["tables"])
        warnings = [*self._warnings, *done["warnings"], *collected.warnings]
        if self._host.cannot_resume is not None:
            warnings.append(f"Interrupted runs start over: {self._host.cannot_resume}.")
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
            if twice := self._folder.appended_in_place(opened):
                warnings.append(
                    f"The check of the seed repeated one run, which appended to {listed(twice)} "
                    "again. To avoid that, set check_seed=false."
                )
            repeated = self._ask(self._request("process"))
            self._verdict = self._repeat.verdict(repeated, self._seed_advice())
        details |= self._verdict
        warnings += details.get("warnings", [])
        return details | {"warnings": warnings} if warnings else details, collected

    def _seed_advice(self) -> str:
        if self._call.seed_parameter or self._description["kind"] == "program":
            return (
                "Look for a generator without a seed, the clock, or a loop over a set of objects."
            )
        if self._description["kind"] == "command":
            return "Pass {seed} in the command."
        return "Give the model a parameter `seed`, or name its own with seed_parameter=NAME."

    def _request(
        self, isolation: str, saved: Saved | None = None, *, saves: bool = False
    ) -> Values:
        options = self._options
        by_default = PROGRAM_EVERY if self._description["kind"] == "program" else None
        every = by_default if options.times_checkpoints else options.checkpoint_every
        return request_for(self._settings, self._replicate, self._host, isolation) | {
            "checkpoint_every": every if saves else None,
            "saves": saves,
            "resume": None if saved is None else {"step": saved.step, "state": saved.state},
        }

    def _ask(self, request: Values) -> Generator[Values]:
        """Send a request and yield the model's responses."""
        settings, call, isolation = self._settings, self._call, request["isolation"]
        self._process, self._host.is_clean = self._host.process(), False
        if request["saves"] or request["resume"]:
            self._host.checkout.save_stamps()
        try:
            yield from self._process.ask(
                request, lambda: self._after_step(self._step), self._options.memory_mb
            )
        except ModelFailed as error:
            values = {**settings.parameters, "seed": self._seed}
            text = f"{self._host.explained(error)}\n  with " + ", ".join(
                f"{name}={value!r}" for name, value in values.items()
            )
            if call.seed_parameter and "'int' object has no attribute" in text:
                text += f"\n  If {call.seed_parameter} must be a generator, set seed_type=numpy or seed_type=random"
            if "'dict' object has no attribute" in text:
                text += (
                    "\n  If an argument must be an object, name its class: classes.ARGUMENT=CLASS"
                )
            if isolation == "fork" and any(name in text for name in ("SIGSEGV", "SIGABRT", "fork")):
                text += "\n  If a library does not survive a fork, set isolation=process"
            raise ModelFailed(text) from error


def _results(response: Values) -> dict[str, float]:
    return {stored_name(name): value for name, value in response["metrics"].items()}

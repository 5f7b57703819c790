"""Refuse an intervention that cannot work, before any run starts."""

from __future__ import annotations

import logging
import sys
import time
from functools import partial

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.model_interface.planning_cache import current_planning_cache
from quorumlab.sim_core.model_interface.simulation import Replicate
from quorumlab.sim_core.user_models.intervention import SECTION, STEP
from quorumlab.sim_core.user_models.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.model_process.calling.intervention import assignments
from quorumlab.sim_core.user_models.request import binding_of, prepared_request
from quorumlab.sim_core.user_models.settings import ExternalSettings, name_of
from quorumlab.sim_core.user_models.trials.first_steps import QUIET_SECONDS

LOG = logging.getLogger("quorumlab.experiment")


def expect_stepped(settings: ExternalSettings, loaded: LoadedModel) -> None:
    """Check that quorumlab takes the steps of a model with an intervention, and reaches that step.

    Raises:
        ConfigurationError: it does not.
    """
    binding, name = binding_of(settings), name_of(settings.program)
    if not settings.intervention:
        return
    if not (binding.is_stepwise and binding.is_python):
        advice = "Give it a parameter for the step and one for the change, or make it a class with step()"
        if binding.method and "step" in loaded.description["signatures"]:
            owner = name.removesuffix(f".{binding.method}")
            advice = f"To call its step() in place of {binding.method}(), use --model {owner}.step"
        raise ConfigurationError(
            f"quorumlab does not step {name}, so it cannot change it in mid-run. {advice}",
            key=SECTION,
        )
    step, steps = settings.intervention[STEP], settings.simulation.steps
    if "steps" in binding.guessed and isinstance(step, int) and step >= steps:
        raise ConfigurationError(
            f"intervention.step={step}, but runs end after {steps} steps, the default. Set simulation.steps",
            subjects=("intervention.step",),
        )


def expect_fitting(settings: ExternalSettings, loaded: LoadedModel) -> None:
    """Make the model once for each set of names, and check that it has them or that its function takes them.

    Raises:
        ConfigurationError: with the nearest name.
    """
    request = prepared_request(settings, Replicate(1, 0), loaded)
    if (change := request.get("intervention")) is None:
        return
    if change["step"] >= settings.simulation.steps:
        text = f"intervention.step={change['step']} is never reached in {settings.simulation.steps} steps"
        warn = partial(print, f"quorumlab: warning: {text}", file=sys.stderr)
        current_planning_cache().once("unreached intervention", warn)
    names = [path for path, _ in assignments(change["values"])]
    began, has_told = time.monotonic(), False

    def poll() -> None:
        nonlocal has_told
        if not has_told and time.monotonic() - began > QUIET_SECONDS:
            has_told = True
            what = f"starting {name_of(settings.program)} once, to check the intervention"
            print(f"quorumlab: {what}", file=sys.stderr)

    def objection() -> str | None:
        words = loaded.description.get("words", [])
        task = request | {"task": "intervention", "is_protected": True, "words": words}
        try:
            (response,) = loaded.ask(task, poll)
        except ModelFailed as error:  # the runs check the names too, and say why they fail
            LOG.info("the intervention is not checked ahead: %s", error)
            return None
        found: str | None = response["found"]["objection"]
        return found and loaded.checkout.as_original(found)

    key = content_hash([SECTION, settings.program, settings.frozen, change["apply"], names])
    has_work = names or change["apply"]
    if has_work and (problem := current_planning_cache().once(key, objection)):
        raise ConfigurationError(problem, subjects=(SECTION,))

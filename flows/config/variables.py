"""Read the environment variables in `hydra.job.env_set` and `env_copy`, and check their use."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from hydra.errors import ConfigCompositionException

from quorumlab.flows.config.derived_values import texts_in
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.runs.points.derived import following, overlap
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.early_warnings import warn_early
from quorumlab.sim_core.user_models.settings.external import ExternalExperiment
from quorumlab.sim_core.user_models.settings.variables import (
    ENV_COPY,
    ENV_SET,
    NUMBA_THREADS,
    THREAD_COUNTS,
    not_set,
)

OF_A_LAUNCHER = re.compile(r"\$\{hydra[:.]job\.(num|id)\}")
OF_THE_PROCESS = ("hydra", "resources")
"""The sections that must be fixed before a model's process starts."""


@contextmanager
def explained_copying() -> Iterator[None]:
    """Explain the error if Hydra cannot copy an environment variable during the block.

    Raises:
        ConfigurationError: the variable is not set, or Hydra cannot hold its value.
    """
    try:
        yield
    except ConfigCompositionException as error:
        section, _, name = str(getattr(error.__cause__, "full_key", "")).rpartition(".")
        if section != ENV_SET or "${" not in os.environ.get(name, ""):
            raise
        problem = f"Hydra cannot copy {name}, whose value has `${{`. Encode it, such as in Base64"
        # `from None` hides Hydra's error, which would reveal the variable's value.
        raise ConfigurationError(problem, key=ENV_COPY) from None
    except KeyError as error:
        # A subclass of KeyError refers to a key of the configuration, not to a variable.
        if type(error) is not KeyError:
            raise
        raise not_set(error.args[0]) from error


def take_variables(job: dict[str, Any]) -> dict[str, Any]:
    """Return the `hydra` section for a model's settings, or `{}` if `job` names no variable.

    `job` is Hydra's `hydra.job`. Hydra has copied the values of the variables in `env_copy` into
    `env_set`. This function removes those values from `job`, so that no interpolation can read
    them.

    Raises:
        ConfigurationError: a value needs one of Hydra's launchers.
    """
    copied = job.get("env_copy", [])
    job["env_set"] = {k: v for k, v in job.get("env_set", {}).items() if k not in copied}
    for name, value in job["env_set"].items():
        if OF_A_LAUNCHER.search(value):
            raise ConfigurationError(
                "runs have no job number, because several experiments can share a run. Set this "
                "variable for each point, or let it refer to a parameter",
                key=f"{ENV_SET}.{name}",
            )
    variables = {"env_set": job["env_set"], "env_copy": copied}
    return {"hydra": {"job": variables}} if any(variables.values()) else {}


def decides_the_process(
    key: str, unresolved: Mapping[str, Any], sections: Collection[str] = OF_THE_PROCESS
) -> bool:
    """Return whether a key sets an environment variable, or affects a value in `sections`."""
    return overlap([key], [ENV_SET]) or overlap(following(texts_in(unresolved), [key]), sections)


def check_variables(
    config: ExperimentConfig, points: Sequence[Point], unresolved: Mapping[str, Any]
) -> None:
    """Warn about environment variables that will not have the effect that the user expects.

    Raises:
        ConfigurationError: an environment variable or a resource setting is varied by a search or
            by random draws.
    """
    if isinstance(config, ExternalExperiment):
        _refuse_chosen_later(config, unresolved)
        base = config.model_dump(mode="json", include=set(OF_THE_PROCESS))
        all_settings = [base | point.settings for point in points] or [base]
        warning = next(filter(None, map(_thread_warning, all_settings)), None)
    elif "hydra" in unresolved:
        warning = (
            f"{ENV_SET} and env_copy have no effect on model={config.model}, which runs in "
            "quorumlab's own processes. Export the variables instead"
        )
    else:
        return
    if warning:
        warn_early(warning)


def _refuse_chosen_later(config: ExperimentConfig, unresolved: Mapping[str, Any]) -> None:
    chosen = {
        "optimise.factors": [*config.optimise.factors],
        "calibrate.factors": [*config.calibrate.factors],
        "uncertainty": [*config.uncertainty.factors, *config.uncertainty.columns()],
    }
    for place, keys in chosen.items():
        for key in keys:
            is_process_setting = key.partition(".")[0] in OF_THE_PROCESS
            if is_process_setting or decides_the_process(key, unresolved, ["hydra"]):
                raise ConfigurationError(
                    f"{key} decides the model's environment or resources, which cannot be searched "
                    "for or drawn. Sweep over it with -m, or give it to the model only as a parameter",
                    key=place,
                )


def _thread_warning(settings: Mapping[str, Any]) -> str | None:
    """Return a warning if a thread setting has no effect, or exceeds the point's CPUs."""
    cpus = settings["resources"]["cpus"]
    env_set = settings["hydra"]["job"]["env_set"]
    allowed = _threads_in(env_set)
    in_shell = _threads_in(os.environ)
    if allowed > cpus:
        return (
            f"runs have {allowed} threads but resources.cpus={cpus}, so they compete for CPUs. "
            f"Set resources.cpus={allowed}"
        )
    wanted = min(cpus, in_shell)
    if not allowed and wanted > 1:
        return (
            "runs have one thread regardless of the shell's variables, because floating-point "
            "sums depend on the number of threads. "
            f"For {wanted} threads, add {ENV_SET}.{THREAD_COUNTS[0]}={wanted}"
        )
    return None


def _threads_in(variables: Mapping[str, str]) -> int:
    texts = (variables.get(name, "") for name in (*THREAD_COUNTS, NUMBA_THREADS))
    return max((int(text) for text in texts if text.isdecimal()), default=0)

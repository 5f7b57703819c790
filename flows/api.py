"""Experiments from Python, for notebooks and scripts.

    from quorumlab import run

    done = run("simulation.nodes=50", points={"honest": [], "liars": ["adversary=poisoner"]})
    done.runs.groupby("label")["f1"].mean()

Configurations, workspace and ledger are those of `quorumlab run`, and finished runs are reused.
"""

from __future__ import annotations

import re
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.console import Console

from quorumlab.flows.commands.run import launch_experiment
from quorumlab.flows.config.calibration import expect_calibration
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.flows.config.overrides import choose_model, override_value
from quorumlab.flows.environment import is_in_flow, worker_overrides
from quorumlab.flows.failed_extension import ExtensionFailed
from quorumlab.flows.results import Results, chosen_workspace, load
from quorumlab.sim_core.errors import ConfigurationError, RunFailed
from quorumlab.sim_core.runs.plan import plan_runs
from quorumlab.tasks.history.generated_names import named_apart

if TYPE_CHECKING:
    import pandas as pd


def run(
    *overrides: str,
    points: Mapping[str, Sequence[str]] | None = None,
    model: str | None = None,
    workspace: Path | str | None = None,
    orchestrator: str | None = None,
    quiet: bool = False,
    raise_on_failure: bool = False,
) -> Results:
    """Run an experiment and return its results. Finished runs are reused.

    Args:
        overrides: As on the command line, such as `"adversary=poisoner"` or `"+study=quorum"`.
        points: Overrides of each point, by its label; by default those of the study.
        model: A model of your own, as with `--model`: `"wolves.py:WolfSheep"`.
        workspace: Workspace folder; by default QUORUMLAB_WORKSPACE, or `workspace`.
        orchestrator: `none` for this process; `prefect` for a flow (not within a running event loop,
            such as a notebook's). By default a subflow within a Prefect flow, otherwise `none`.
        quiet: Print nothing.
        raise_on_failure: Raise if runs fail, instead of returning results in the state `failed`.

    Raises:
        UserError: the configuration cannot be used.
        ServiceUnavailable: a service that is needed does not start.
        RunFailed: a run failed, and `raise_on_failure` is set.
    """
    arguments = _arguments(overrides, model, workspace, orchestrator)
    for label, settings in (points or {}).items():
        if isinstance(settings, str):
            raise ConfigurationError(
                f"points[{label!r}]: expected a list of overrides, such as [{settings!r}]"
            )
    config, found = compose_experiment(arguments, points=points)
    console = Console(quiet=quiet)
    try:
        launch_experiment(config, found, console=console)
    except RunFailed as error:
        if raise_on_failure:
            raise
        console.print(str(error), style="bold red", markup=False)
        if isinstance(error, ExtensionFailed):
            return load(error.name, workspace=config.workspace)
    return load(plan_runs(named_apart(config, found), found).name, workspace=config.workspace)


def calibrate(
    *overrides: str,
    data: Path | str | pd.DataFrame | None = None,
    factors: Mapping[str, Any] | None = None,
    noise: str | Mapping[str, Any] | None = None,
    runs: int | None = None,
    model: str | None = None,
    workspace: Path | str | None = None,
    orchestrator: str | None = None,
    quiet: bool = False,
) -> Results:
    """Fit parameters to data. The results have a `posterior`, `estimates`, `predictions` and `warnings`.

    Args:
        overrides: As on the command line, such as `"experiment.name=fit"` or `"+study=fit"`.
        data: A table of observations, or its file.
        factors: The prior of each key, such as `{"parameters.beta": {"low": 0.5, "high": 4}}`.
        noise: As `calibrate.noise`, such as `"poisson"`.
        runs: How many runs to spend. More continue an earlier calibration.
        model: As in `run`.
        workspace: As in `run`.
        orchestrator: As in `run`.
        quiet: Print nothing.

    Raises:
        UserError: the settings or the data cannot be used.
        RunFailed: a run is invalid, or all of the first round have failed.
    """
    with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
        file = data if data is None or isinstance(data, Path | str) else Path(folder, "data.csv")
        if data is not None and not isinstance(data, Path | str):
            data.to_csv(str(file), index=data.index.name is not None)
        given = {"data": file and str(file), "factors": factors, "noise": noise, "runs": runs}
        words = [f"calibrate.{k}={_as_override(v)}" for k, v in given.items() if v is not None]
        config, _ = compose_experiment(
            _arguments([*overrides, *words], model, workspace, orchestrator)
        )
    expect_calibration(config)
    if file is not data:
        named = config.calibrate.model_copy(update={"data": "the data"})
        config = config.model_copy(update={"calibrate": named})
    launch_experiment(config, [], console=Console(quiet=quiet))
    return load(plan_runs(named_apart(config, []), []).name, workspace=config.workspace)


def _as_override(value: Any) -> str:
    """Return a value in Hydra's grammar, which takes keys of any text if signs are escaped."""
    if not isinstance(value, Mapping):
        return override_value(list(value) if isinstance(value, tuple) else value)
    keys = (re.sub(r"[()\[\]{}:=, ]", r"\\\g<0>", str(key)) for key in value)
    parts = (f"{key}:{_as_override(part)}" for key, part in zip(keys, value.values(), strict=True))
    return "{" + ",".join(parts) + "}"


def _arguments(
    overrides: Sequence[str],
    model: str | None,
    workspace: Path | str | None,
    orchestrator: str | None,
) -> list[str]:
    arguments = (
        [*worker_overrides(), "orchestrator=prefect"] if is_in_flow() else ["orchestrator=none"]
    )
    if orchestrator is not None:
        arguments.append(f"orchestrator={orchestrator}")
    arguments += [*choose_model(model), *overrides]
    is_among_overrides = any(word.lstrip("+").startswith("workspace=") for word in overrides)
    if workspace is not None or not is_among_overrides:
        arguments.append(f"workspace={chosen_workspace(workspace)}")
    return arguments

"""Experiments from Python, for notebooks and scripts.

The examples use the model in `docs/examples/shop.py`.
Configurations, workspace and ledger are those of `quorumlab run`, and finished runs are reused.
"""

from __future__ import annotations

import logging
import re
import warnings
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.console import Console

from quorumlab.flows.config.calibration import expect_calibration
from quorumlab.flows.config.compose import compose_experiment, compose_optimisation, compose_study
from quorumlab.flows.config.overrides import override_value
from quorumlab.flows.environment import CallersOutput
from quorumlab.flows.launch import launch_study
from quorumlab.flows.python.batch_results import BatchResults
from quorumlab.flows.python.load_results import experiments, load
from quorumlab.flows.python.notebook.kernel import brief_errors, is_in_kernel
from quorumlab.flows.python.notebook.progress import NotebookProgress
from quorumlab.flows.python.plain_arguments import Arguments, outcome_overrides
from quorumlab.flows.python.results import Results
from quorumlab.flows.services.mlflow_pages import store_passed_over
from quorumlab.flows.terminal.findings import show_warning
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.text.messages import shortened

if TYPE_CHECKING:
    import pandas as pd


__all__ = ["Results", "calibrate", "experiments", "load", "optimise", "run"]

ModelArgument = str | Path | Callable[..., Any] | None


@brief_errors()
def run(
    *overrides: str,
    points: Mapping[str, Sequence[str]] | None = None,
    model: ModelArgument = None,
    parameters: Mapping[str, Any] | list[Mapping[str, Any]] | pd.DataFrame | None = None,
    intervention: Mapping[str, Any] | None = None,
    outcomes: Mapping[str, str] | None = None,
    replicates: int | None = None,
    steps: int | None = None,
    name: str | None = None,
    workspace: Path | str | None = None,
    orchestrator: str | None = None,
    quiet: bool = False,
    raise_on_failure: bool = False,
) -> Results:
    """Run an experiment and return its results. Finished runs are reused.

    Args:
        overrides: As on the command line, such as `"adversary=poisoner"` or `"+study=quorum"`.
            `"parameters.a=1,2"` is a sweep; it needs no `-m`.
        points: Overrides of each point, by its label; by default those of the study. A point
            with a sweep or a design is a part of the study.
        model: A function or class, imported or defined in this script or notebook. Or a text as for
            `--model`: `"wolves.py:WolfSheep"`.
        parameters: The model's arguments by name. A list, a range or a one-dimensional array is
            swept. A list of such dictionaries joins their grids, as the parts `part1`, `part2` and so on.
            A data frame has a row for each point, and an empty cell keeps the default. With this argument, `pd.DataFrame(results)`
            works as after Mesa's `batch_run`; `results.to_frame()` always does.
        intervention: A change in mid-run, such as `{"step": 400, "tax": [0, 0.01]}`. The other names
            are attributes of the model, or the arguments of the function under `"apply"`. Lists are
            swept, and the steps before the change are simulated once for each seed.
        outcomes: The numbers that the answer is about, by name, such as `{"peak": "max(ill)"}`. Each is
            an expression, a numeric parameter, or arithmetic between these. By default, quorumlab
            chooses them.
        replicates: Runs of each point.
        steps: Steps of each run.
        name: Name of the experiment; by default one that is made from its settings.
        workspace: Workspace folder; by default QUORUMLAB_WORKSPACE, or `workspace`.
        orchestrator: `none` for this process; `prefect` for a flow (not within a running event loop,
            such as a notebook's). By default a subflow within a Prefect flow, otherwise `none`.
        quiet: Print nothing.
        raise_on_failure: Raise if runs fail, instead of returning results in the state `failed`.

    Raises:
        UserError: the configuration cannot be used.
        ServiceUnavailable: a service that is needed does not start.
        RunFailed: a run failed, and `raise_on_failure` is set.

    Examples:
        >>> from shop import shop
        >>> sweep = {"parameters": {"tills": [1, 2, 3]}, "replicates": 10, "name": "tills"}
        >>> done = run("metrics.wait=lower", model=shop, quiet=True, **sweep)
        >>> done.to_frame().groupby("tills")["wait"].mean().is_monotonic_decreasing
        True
        >>> done.means["tills"].tolist()
        [1, 2, 3]
    """
    settings = {"replicates": replicates, "steps": steps, "name": name}
    overrides = (*overrides, *outcome_overrides(outcomes))
    arguments = Arguments(
        overrides, model, parameters, settings, workspace, orchestrator, intervention
    )
    for label, own in (points or {}).items():
        if isinstance(own, str):
            raise ConfigurationError(
                f"points[{label!r}]: expected a list of overrides, such as [{own!r}]"
            )
    with arguments:
        words, rows = arguments.resolved(
            str(word) for own in (points or {}).values() for word in own
        )
        config, found = compose_study(
            words, multirun=True, points=points, given=rows, parts=arguments.parts
        )
    return _results(
        config,
        found,
        arguments.warnings,
        quiet=quiet,
        raise_on_failure=raise_on_failure,
        has_rows=parameters is not None,
    )


@brief_errors()
def optimise(
    *overrides: str,
    metric: str | None = None,
    factors: Mapping[str, Any] | None = None,
    trials: int | None = None,
    constraints: Sequence[str] | None = None,
    model: ModelArgument = None,
    parameters: Mapping[str, Any] | pd.DataFrame | None = None,
    intervention: Mapping[str, Any] | None = None,
    replicates: int | None = None,
    steps: int | None = None,
    name: str | None = None,
    workspace: Path | str | None = None,
    orchestrator: str | None = None,
    quiet: bool = False,
    raise_on_failure: bool = False,
) -> Results:
    """Search for the best settings. The results have an `answer` and `trials`.

    Args:
        overrides: As on the command line, such as `"experiment.replicates=10"`.
        metric: The goal, such as `"wait:lower"`.
        factors: A range or a list for each parameter or key, such as `{"x": {"low": 0, "high": 9}}`.
        trials: How many points to try. More continue an earlier search.
        constraints: Bounds on means, such as `["cost <= 100"]`.
        model: As in `run`.
        parameters: Those that stay fixed, as in `run`.
        intervention: What stays fixed of it, as in `run`. Its factors are `"intervention.NAME"`.
        replicates: As in `run`.
        steps: As in `run`.
        name: As in `run`.
        workspace: As in `run`.
        orchestrator: As in `run`.
        quiet: Print nothing.
        raise_on_failure: As in `run`.

    Raises:
        UserError: the settings cannot be used.
        RunFailed: a run failed, and `raise_on_failure` is set.

    Examples:
        >>> from shop import shop
        >>> space = {"tills": [1, 2, 3, 8]}
        >>> found = optimise(metric="cost:lower", factors=space, model=shop, quiet=True)
        >>> found.trials.query("is_best")["parameters.tills"].tolist()
        [3]
    """
    settings = {"replicates": replicates, "steps": steps, "name": name}
    arguments = Arguments(
        overrides, model, parameters, settings, workspace, orchestrator, intervention
    )
    factors = arguments.full_keys(factors)
    with arguments:
        words, fixed = arguments.for_search(factors)
        words += _section(
            "optimise", metric=metric, factors=factors, trials=trials, constraints=constraints
        )
        config = compose_optimisation(words, given=fixed)
    return _results(config, [], arguments.warnings, quiet=quiet, raise_on_failure=raise_on_failure)


@brief_errors()
def calibrate(
    *overrides: str,
    data: Path | str | pd.DataFrame | None = None,
    factors: Mapping[str, Any] | None = None,
    noise: str | Mapping[str, Any] | None = None,
    runs: int | None = None,
    model: ModelArgument = None,
    parameters: Mapping[str, Any] | pd.DataFrame | None = None,
    intervention: Mapping[str, Any] | None = None,
    replicates: int | None = None,
    steps: int | None = None,
    name: str | None = None,
    workspace: Path | str | None = None,
    orchestrator: str | None = None,
    quiet: bool = False,
) -> Results:
    """Fit parameters to data. The results have a `posterior`, `estimates`, `predictions` and `warnings`.

    Args:
        overrides: As on the command line, such as `"experiment.name=fit"` or `"+study=fit"`.
        data: A table of observations, or its file.
        factors: The prior of each parameter or key, such as `{"beta": {"low": 0.5, "high": 4}}`.
        noise: As `calibrate.noise`, such as `"poisson"`.
        runs: How many runs to spend. More continue an earlier calibration.
        model: As in `run`.
        parameters: Those that stay fixed, as in `run`.
        intervention: What stays fixed of it, as in `run`. Its factors are `"intervention.NAME"`.
        replicates: As in `run`.
        steps: As in `run`.
        name: As in `run`.
        workspace: As in `run`.
        orchestrator: As in `run`.
        quiet: Print nothing.

    Raises:
        UserError: the settings or the data cannot be used.
        RunFailed: a run is invalid, or all of the first round have failed.

    Examples:
        >>> import pandas as pd
        >>> from shop import shop
        >>> fit = calibrate(
        ...     data=pd.DataFrame({"metric": ["customers"], "value": [240], "sd": [20]}),
        ...     factors={"arrivals": {"low": 1, "high": 5}},
        ...     runs=200,
        ...     model=shop,
        ...     quiet=True,
        ... )
        >>> round(fit.estimates.loc["parameters.arrivals", "mean"])  # 240 in 120 minutes
        2
    """
    settings = {"replicates": replicates, "steps": steps, "name": name}
    arguments = Arguments(
        overrides, model, parameters, settings, workspace, orchestrator, intervention
    )
    factors = arguments.full_keys(factors)
    with arguments, TemporaryFolder() as folder:
        words, fixed = arguments.for_search(factors)
        file = data if data is None or isinstance(data, Path | str) else Path(folder, "data.csv")
        if data is not None and not isinstance(data, Path | str):
            data.to_csv(str(file), index=data.index.name is not None)
        words += _section(
            "calibrate", data=file and str(file), factors=factors, noise=noise, runs=runs
        )
        config, _ = compose_experiment(words, given=[fixed])
    expect_calibration(config)
    if file is not data:
        named = config.calibrate.model_copy(update={"data": "the data"})
        config = config.model_copy(update={"calibrate": named})
    return _results(config, [], arguments.warnings, quiet=quiet, raise_on_failure=True)


def _results(
    config: ExperimentConfig,
    points: Sequence[Point],
    doubts: Sequence[str],
    *,
    quiet: bool,
    raise_on_failure: bool,
    has_rows: bool = False,
) -> Results:
    # MLflow and Optuna import tqdm, which asks a notebook for widgets that are never used.
    warnings.filterwarnings("ignore", "IProgress not found")
    logging.getLogger("ray.widgets.util").disabled = True  # it asks for them too
    progress = NotebookProgress() if is_in_kernel() and not quiet else None
    if progress is not None:
        with closing(progress):
            for text in doubts:
                progress.warn(text)
            name, failure = launch_study(config, points, terminal=progress)
            if failure is not None and not raise_on_failure:
                progress.failed(str(failure))
    else:
        output: Any = CallersOutput()
        console = Console(file=output, quiet=quiet, highlight=False, force_jupyter=False)
        for text in doubts:
            show_warning(text, console)
        name, failure = launch_study(config, points, console)
        if failure is not None and not raise_on_failure:
            console.print(str(failure), style="bold red", markup=False)
    if failure is not None and raise_on_failure:
        raise failure
    of_the_call = tuple(filter(None, [*doubts, store_passed_over(config)]))
    results = replace(load(name, workspace=config.workspace), _of_the_call=of_the_call)
    results = BatchResults(**vars(results)) if has_rows else results
    if progress is not None:
        progress.give_way_to(results)
    return results


def _section(name: str, **values: Any) -> list[str]:
    """Return an override for each argument that was given."""
    return [f"{name}.{key}={_as_override(v)}" for key, v in values.items() if v is not None]


def _as_override(value: Any) -> str:
    """Return a value in Hydra's grammar, which takes keys of any text if signs are escaped."""
    if hasattr(value, "tolist"):  # of NumPy or pandas
        value = value.tolist()
    if isinstance(value, list | tuple | range):
        return f"[{','.join(map(_as_override, value))}]"
    if not isinstance(value, Mapping | str | int | float | None):
        raise ConfigurationError(
            f"{shortened(repr(value))}: expected a number or a text. To search among objects, "
            "let the model choose one by its name"
        )
    if not isinstance(value, Mapping):
        return override_value(value)
    keys = (re.sub(r"[()\[\]{}:=, ]", r"\\\g<0>", str(key)) for key in value)
    parts = (f"{key}:{_as_override(part)}" for key, part in zip(keys, value.values(), strict=True))
    return "{" + ",".join(parts) + "}"

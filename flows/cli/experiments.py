"""Commands that run experiments."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console
from typer import Argument, Option
from typer.core import TyperCommand

from quorumlab.flows.cli.application import DEFAULT_WORKSPACE, WorkspaceOption, app
from quorumlab.flows.config.search_path import searching
from quorumlab.sim_core.errors import UserError

PASSED_TO_HYDRA = (
    "--hydra-help",
    "--cfg",
    "-c",
    "--info",
    "-i",
    "--resolve",
    "-r",
    "--shell-completion",
    "-sc",
)

ARGUMENTS = "quorumlab.arguments"
PANEL = "Experiments"
OVERRIDES = "[OPTIONS] [KEY=VALUE]..."
ModelOption = Annotated[
    str | None,
    Option(metavar="FILE.py:NAME", help="Your model: a function, a class, or a command."),
]
PythonOption = Annotated[
    Path | None,
    Option(help="Python interpreter or environment for your model. Default: the active one."),
]
ResultsOption = Annotated[
    Path | None, Option("--workspace", help="Folder for all results, as with workspace=FOLDER.")
]
ConfigNameOption = Annotated[
    str,
    Option(
        "--config-name",
        "-cn",
        help="Hydra config to use.",
        callback=lambda name: name.removesuffix(".yaml"),
    ),
]
ConfigPathOption = Annotated[
    Path | None, Option("--config-path", "-cp", help="Folder of configs to use instead of ./conf.")
]
ConfigDirOption = Annotated[
    Path | None, Option("--config-dir", "-cd", help="Additional folder of configs.")
]


class RunCommand(TyperCommand):
    """A command whose help also lists the model's parameters and the configuration groups."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Remember the arguments, because the help is printed before they are parsed."""
        ctx.meta[ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Print the usual help, and then the keys that the command can set."""
        super().format_help(ctx, formatter)
        from quorumlab.flows.cli.model_help import offer_for, print_offer

        print_offer(offer_for(ctx.meta.get(ARGUMENTS, [])), Console(highlight=False))


@app.command(
    rich_help_panel=PANEL,
    context_settings={
        "allow_extra_args": True,
        "ignore_unknown_options": True,
        "help_option_names": ["--help", "-h"],
    },
    options_metavar=OVERRIDES,
    cls=RunCommand,
)
def run(
    context: typer.Context,
    model: ModelOption = None,
    multirun: Annotated[
        bool, Option("--multirun", "-m", help="Run every combination of KEY=A,B lists.")
    ] = False,
    dry_run: Annotated[
        bool, Option("--dry-run", help="Only estimate time, memory and disk.")
    ] = False,
    python: PythonOption = None,
    workspace: ResultsOption = None,
    config_name: ConfigNameOption = "config",
    config_path: ConfigPathOption = None,
    config_dir: ConfigDirOption = None,
    watch: Annotated[
        bool,
        Option("--watch", help="Keep running, and repeat the experiment when its files change."),
    ] = False,
) -> None:
    """Run an experiment, or a sweep with -m [bold]KEY=A,B[/].

    Finished runs are reused, so repeat a command to resume or extend it.

    quorumlab run -m --model shop.py:simulate parameters.tills=1,2,3
    quorumlab run +study=NAME  (runs conf/study/NAME.yaml)

    Common keys: experiment.name, experiment.replicates, simulation.steps.
    Add [bold]--cfg job[/] to print all keys with their values.
    With [bold]--model[/], this help lists the model's parameters.
    """
    context.with_resource(searching(config_path, config_dir))
    overrides = _overrides(context, model, python, workspace)
    if any(word.split("=")[0] in PASSED_TO_HYDRA for word in overrides):
        _show_configuration(overrides, config_name, multirun=multirun)
        return
    for option in (word for word in context.args if word.startswith("--")):
        raise UserError(
            f"run has no option {option}. Write settings as KEY=VALUE, such as "
            "comparison.metrics=[NAME]. quorumlab run --help lists the options"
        )
    from quorumlab.flows.head_start import start_services

    if not dry_run:
        _import_shared_libraries()
    from quorumlab.flows.config.compose import compose_experiment
    from quorumlab.flows.config.own_models import warn_of_other_model
    from quorumlab.flows.config.studies import overrides_by_study

    def compose(words: Sequence[str] = overrides) -> Any:
        config, points = compose_experiment(
            words, config_name=config_name, multirun=multirun, preview=start_services
        )
        warn_of_other_model(config, words)
        return config, points

    if watch and dry_run:
        raise UserError("--watch runs the experiment, and --dry-run does not. Leave one out")
    if multirun and (studies := overrides_by_study(overrides, config_name)):
        if watch:
            raise UserError(
                f"--watch follows one study. Choose one, as in +study={next(iter(studies))}"
            )
        from quorumlab.flows.cli.commands.run_studies import run_studies

        run_studies(studies, compose, Console(highlight=False), dry_run=dry_run)
        return
    if watch:
        from quorumlab.flows.cli.watch.loop import Watch

        Watch(compose, Console(highlight=False)).run()
        return
    config, points = compose()
    if dry_run:
        from quorumlab.flows.cli.commands.dry_run import show_dry_run

        show_dry_run(config, points, Console(highlight=False))
    else:
        from quorumlab.flows.cli.commands.run import launch_experiment

        launch_experiment(config, points, may_ask=True)


def _import_shared_libraries() -> None:
    """Import the libraries that child processes share. Call this before any other late import.

    `head_start` is imported inside this function because `--help` should be quick.
    """
    from quorumlab.flows.head_start import import_shared_libraries

    import_shared_libraries()


def _overrides(
    context: typer.Context, model: str | None, python: Path | None, workspace: Path | None
) -> list[str]:
    """Return a command's KEY=VALUE arguments, with its options converted to the same form."""
    from quorumlab.flows.config.overrides import choose_model

    folder = [] if workspace is None else [f"workspace={workspace}"]
    return [*choose_model(model, python), *folder, *context.args]


def _show_configuration(arguments: list[str], config_name: str, *, multirun: bool) -> None:
    """Print the configuration for `--cfg job`, and pass Hydra's other options on to Hydra."""
    from omegaconf import OmegaConf

    from quorumlab.flows.config.compose import job_values
    from quorumlab.flows.config.hydra_config import hand_to_hydra

    parser = argparse.ArgumentParser("quorumlab run", add_help=False, allow_abbrev=False)
    parser.add_argument("--cfg", "-c")
    parser.add_argument("--package", "-p")
    parser.add_argument("--resolve", action="store_true")
    options, overrides = parser.parse_known_args(arguments)
    if options.cfg == "job" and not any(word.startswith("-") for word in overrides):
        values = OmegaConf.create(job_values(overrides, config_name=config_name, multirun=multirun))
        part = OmegaConf.select(values, options.package) if options.package else values
        if OmegaConf.is_config(part):
            heading = f"# @package {options.package}\n" if options.package else ""
            print(heading + OmegaConf.to_yaml(part), end="")
            return
    hand_to_hydra(arguments, config_name)


@app.command(
    rich_help_panel=PANEL,
    context_settings={"allow_extra_args": True, "ignore_unknown_options": True},
    options_metavar=OVERRIDES,
)
def optimise(
    context: typer.Context,
    as_json: Annotated[
        bool, Option("--json", help="Print JSON. Other output goes to stderr.")
    ] = False,
    model: ModelOption = None,
    python: PythonOption = None,
    workspace: ResultsOption = None,
    config_name: ConfigNameOption = "config",
    config_path: ConfigPathOption = None,
    config_dir: ConfigDirOption = None,
) -> None:
    """Search for the settings that give the best result.

    Pass [bold]optimise.metric=... optimise.factors=...[/] and any other KEY=VALUE.
    Repeat the command to resume. Raise optimise.trials to search further.
    """
    _import_shared_libraries()
    from quorumlab.flows.cli.commands.optimise import optimise as run_optimisation

    context.with_resource(searching(config_path, config_dir))
    overrides = _overrides(context, model, python, workspace)
    run_optimisation(overrides, config_name=config_name, as_json=as_json)


@app.command(
    rich_help_panel=PANEL,
    context_settings={"allow_extra_args": True, "ignore_unknown_options": True},
    options_metavar=OVERRIDES,
)
def calibrate(
    context: typer.Context,
    as_json: Annotated[
        bool, Option("--json", help="Print JSON. Other output goes to stderr.")
    ] = False,
    dry_run: Annotated[
        bool, Option("--dry-run", help="Only show how the data is read, and estimate the time.")
    ] = False,
    model: ModelOption = None,
    python: PythonOption = None,
    workspace: ResultsOption = None,
    config_name: ConfigNameOption = "config",
    config_path: ConfigPathOption = None,
    config_dir: ConfigDirOption = None,
) -> None:
    """Fit a model's parameters to data.

    Pass [bold]calibrate.data=FILE calibrate.factors=...[/] and any other KEY=VALUE.
    Repeat the command to resume. Raise calibrate.runs to continue.
    """
    if not dry_run:
        _import_shared_libraries()
    from quorumlab.flows.cli.commands.calibrate import calibrate as run_calibration

    context.with_resource(searching(config_path, config_dir))
    overrides = _overrides(context, model, python, workspace)
    run_calibration(overrides, config_name=config_name, as_json=as_json, dry_run=dry_run)


@app.command(rich_help_panel=PANEL)
def resume(
    experiment: Annotated[str, Argument(help="Name of the experiment.")],
    overrides: Annotated[
        list[str] | None,
        Argument(metavar="[KEY=VALUE]...", help="More replicates or steps, or another executor."),
    ] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Continue or extend an experiment, with the stored version of your files.

    quorumlab resume steady experiment.replicates=50
    """
    _import_shared_libraries()
    from quorumlab.flows.cli.commands.run import resume_experiment

    resume_experiment(workspace, experiment, overrides=overrides or ())


@app.command(rich_help_panel=PANEL)
def status(
    experiment: Annotated[str | None, Argument(help="Experiment name. Default: all.")] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Show the progress of experiments and why runs failed."""
    from quorumlab.flows.cli.commands.inspect import show_experiments, show_runs
    from quorumlab.flows.slurm.status import show_jobs
    from quorumlab.sim_core.ledger.database.snapshot import accepting_snapshot
    from quorumlab.sim_core.system.folders.host_lock import mark_of_other_host
    from quorumlab.tasks.mlflow.messenger import end_left_runs

    console = Console(highlight=False)
    with accepting_snapshot():
        if show_jobs(workspace, experiment, console):
            return
        if experiment is None:
            show_experiments(workspace, console)
        else:
            show_runs(workspace, experiment, console)
    if not mark_of_other_host(workspace.expanduser()):
        end_left_runs(workspace, print)


@app.command(rich_help_panel=PANEL)
def logs(
    run: Annotated[str, Argument(help="Run ID, as shown by quorumlab status.")],
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Show a run's output, and its traceback or current stack."""
    from quorumlab.flows.cli.commands.logs import show_logs

    show_logs(workspace, run, Console(highlight=False))

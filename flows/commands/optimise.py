"""The `optimise` command: an experiment that chooses new points from earlier results."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console

from quorumlab.flows.commands.run import launch_experiment
from quorumlab.flows.config.compose import compose_optimisation
from quorumlab.flows.config.search import MAY_CHANGE, Search, expect_same_search
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError, RunFailed
from quorumlab.sim_core.folders.workspace import Workspace
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.plan import Point, result_relevant
from quorumlab.sim_core.schema import dump_for_key
from quorumlab.tasks.write_results import OPTIMISATION


def optimise(
    overrides: Sequence[str], *, config_name: str = "config", as_json: bool = False
) -> None:
    """Run a search and print the best point.

    With `as_json`, print `optimisation.json` to stdout and everything else to stderr.

    Raises:
        UserError: before anything is started or written.
        RunFailed: a run failed or is invalid.
    """
    config = named(compose_optimisation(overrides, config_name=config_name))
    points = points_so_far(config)
    failure: RunFailed | None = None
    try:
        launch_experiment(config, points, console=Console(stderr=as_json))
    except RunFailed as error:
        failure = error
    workspace = Workspace(config.workspace.expanduser().absolute())
    document = workspace.experiment(str(config.experiment.name)) / OPTIMISATION
    if as_json and document.is_file():
        Console().print_json(document.read_text("utf-8"))
    if failure is not None:
        raise failure


def named(config: ExperimentConfig) -> ExperimentConfig:
    """Give an unnamed search a name derived from its settings.

    The number of trials does not affect the name, so a search can be extended.
    """
    if config.experiment.name is not None:
        return config
    content = {
        "base": {**result_relevant(config.model_part()), "steps": config.simulation.steps},
        "search": dump_for_key(config.optimise, exclude=MAY_CHANGE),
        "seed": config.experiment.seed,
        "replicates": config.experiment.replicates,
        "model": load_model(config.model).version(),
    }
    name = f"{config.experiment.title}-{content_hash(content)[:8]}"
    section = config.experiment.model_copy(update={"name": name})
    return config.model_copy(update={"experiment": section})


def points_so_far(config: ExperimentConfig) -> list[Point]:
    """Return the stored points of a search, or the initial points of a new one.

    Raises:
        UserError: the search is invalid, or a different experiment has this name.
    """
    search, settings = Search(config), config.optimise
    n_runs = settings.trials * config.experiment.replicates
    if n_runs > config.limits.max_runs:
        raise ConfigurationError(
            f"optimise.trials={settings.trials} with {config.experiment.replicates} replicates each are "
            f"{n_runs:,} runs, more than limits.max_runs={config.limits.max_runs}"
        )
    workspace = Workspace(config.workspace.expanduser().absolute())
    if workspace.has_ledger:
        with opened(config.workspace) as (_, ledger):
            existing = ledger.experiment(str(config.experiment.name))
        if existing is not None:
            before, points = stored_points(existing)
            expect_same_search(before, config)
            return points
    return search.first_points()

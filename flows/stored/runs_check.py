"""Check that a model's stored runs still hold, where their files cannot tell.

`prepare` (`flows/launching/launch.py`) asks this of each named plan. A user's model refuses to add runs under a
changed environment variable, and may name a stored run to repeat (`user_models/running/repeated_run.py`). If the
repeat differs, the plan gets another code hash, and so reuses nothing.

Two cases keep their runs. A command that only draws a finished study in another way repeats none. And an
experiment that lacks runs goes on if two repeats differ from each other too, as those of a program without
a seed do. It could otherwise never be resumed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from quorumlab.flows.stored.plan import stored_plan, stored_spec
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.runs.files.run_files import RunFiles
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.same_run import RunContent, compare_contents
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.stages.name import NamedPlan

DRAWING = {
    **dict.fromkeys(
        ("figures", "titles", "outcomes", "comparison", "output", "metrics", "within"), True
    ),
    "thresholds": True,
    "experiment": {"title"},
}
"""The settings that say how results are shown."""
REPEATING = "one stored run is repeated, since it may depend on a server, a program or a library"
DIFFERS = "it gives other numbers now, so all runs are simulated again"
Say = Callable[[str], None]


def is_frozen(config: ExperimentConfig) -> bool:
    """Return whether an experiment runs a version of the user's project. Others load no code for that."""
    return config.model == "external"


def expect_same_variables(named: NamedPlan) -> None:
    """Check that the runs which an experiment has already have read today's variables.

    Raises:
        ConfigurationError: they have not.
    """
    if named.use is None or named.use.existing is None or not is_frozen(named.config):
        return
    from quorumlab.sim_core.user_models.reuse.stored_use import changed_variables_of

    with opened(named.config.workspace) as (_, ledger):
        for settings in _one_of_each_version(named):
            if names := changed_variables_of(ledger, settings.code, named.name):
                raise ConfigurationError(
                    f"the runs of {named.name} have read {listed(names)}, which is different now",
                    advice="Restore it, or use quorumlab run to simulate with the current values",
                )


def renewals(named: NamedPlan, say: Say) -> dict[str, dict[str, str]]:
    """Return new settings for each version whose stored runs do not hold any more, by its id.

    Raises:
        ConfigurationError: a stored run cannot be repeated.
    """
    if named.use is None or not is_frozen(named.config):
        return {}
    found = {}
    with opened(named.config.workspace) as (_, ledger):
        for settings in _one_of_each_version(named):
            if _has_changed(ledger, named, settings, say):
                from quorumlab.sim_core.user_models.running.repeated_run import renewed_version

                say(DIFFERS)
                version = renewed_version(settings)
                found[settings.frozen] = {"code": version.code, "frozen": version.id}
    return found


def with_renewals(
    config: ExperimentConfig, points: Sequence[Point], changes: dict[str, dict[str, str]]
) -> tuple[ExperimentConfig, list[Point]]:
    """Return a study with the settings that `renewals` has found."""
    frozen = vars(config)["frozen"]
    new = config.with_settings(changes.get(frozen, {}))
    renewed = []
    for point in points:
        own = changes.get(point.settings.get("frozen", ""), {})
        if "frozen" in point.settings:
            own = {"code": vars(config)["code"]} | point.settings | own
        renewed.append(point.model_copy(update={"settings": point.settings | own}))
    return new, renewed


def _one_of_each_version(named: NamedPlan) -> list[Any]:
    return list({vars(each)["frozen"]: each for each in named.plan.configs}.values())


def _has_changed(ledger: Ledger, named: NamedPlan, settings: Any, say: Say) -> bool:
    from quorumlab.sim_core.user_models.reuse.stored_use import runs_to_repeat
    from quorumlab.sim_core.user_models.settings.external import name_of

    candidates = runs_to_repeat(ledger, settings.code, name_of(settings.program))
    if not candidates or _only_draws(ledger, named):
        return False
    from quorumlab.sim_core.user_models.running.repeated_run import repeated

    wanted = set(named.plan.runs.run_keys())
    for name, key in sorted(candidates, key=lambda pair: pair[1] not in wanted):
        experiment = ledger.experiment(name)
        assert experiment is not None
        (row,) = ledger.runs_of(name, keys=[key])
        if (spec := stored_spec(stored_plan(ledger, experiment, [row]), row)) is not None:
            break
    else:  # today's code gives these runs other keys, so none of them is reused
        return False
    say(REPEATING)
    folder = RunFiles(ledger.workspace).of(row.run_key, row.horizon, row.attempt)
    stored = RunContent.of_result(row.summary or {}, row.details, folder)
    again = repeated(spec, settings)
    if not compare_contents(replace(stored, head=row.ledger_head), again).differences:
        return False
    goes_on = name == named.name and not named.is_complete
    return not (goes_on and compare_contents(again, repeated(spec, settings)).differences)


def _only_draws(ledger: Ledger, named: NamedPlan) -> bool:
    """Return whether a finished experiment has the same runs, and has shown them in another way."""
    same = [e for e in ledger.experiments() if (e.key, e.state) == (named.plan.key, State.FINISHED)]
    if not same:
        return False
    last = max(same, key=lambda each: (each.name == named.name, each.updated_at))
    functions = named.config.figure_functions.values()
    files = (project_folder() / function.rpartition(":")[0] for function in functions)
    is_edited = any(file.exists() and file.stat().st_mtime > last.updated_at for file in files)
    return is_edited or _drawing(readable_config(last)) != _drawing(named.config)


def _drawing(config: ExperimentConfig) -> dict[str, Any]:
    return config.model_dump(mode="json", include=DRAWING, exclude={"output": {"command"}})  # type: ignore[arg-type]

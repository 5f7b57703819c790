"""Find the modules of earlier releases under the names that they had then.

A program that was written against a release may import any of its modules, and so may a stored
checkpoint or a deployment in Prefect. The package `quorumlab` therefore installs a finder, which asks
`spec_of` whenever Python has no module of a name. Two tables answer:

- `MOVED_WHOLE` has a line for each folder or module that has only changed its place. With the line for
  `sim_core.models.external`, the old `quorumlab.sim_core.models.external.reuse` is today's
  `quorumlab.sim_core.user_models.reuse`.
- `MOVED` has the modules that were renamed, split or merged. It is asked first.

An old module becomes an *alias*: a second name of today's module in `sys.modules`, so that both have the
same classes. An old package becomes a *view*, which looks each name up in today's. It cannot be an alias,
because Python would then find the files of its folder, and execute each again under its old name.

Without the finder, each old path would need a file of its own.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, spec_from_file_location
from types import ModuleType
from typing import Any

MOVED_WHOLE: dict[str, str] = {
    "sim_core.models.external": "sim_core.user_models",
    "sim_core.models.external.worker": "sim_core.user_models.model_process",
    "sim_core.speed": "sim_core.user_models.speed",
    "sim_core.network": "sim_core.built_in.engine",
    "sim_core.models.network": "sim_core.built_in.adapter",
    "sim_core.models.anomaly": "sim_core.built_in.agents",
    "sim_core.records": "sim_core.runs.records",
    "sim_core.analysis.tables": "sim_core.tables",
    "sim_core.charts": "sim_core.findings.charts",
    "sim_core.findings.figures.of_study": "sim_core.findings.of_study",
    "sim_core.folders": "sim_core.system.folders",
    "sim_core.machine": "sim_core.system.machine",
    "flows.model_form": "flows.deployed.model_form",
    "flows.run_names": "flows.deployed.run_names",
    "flows.api": "flows.python.api",
    "flows.results": "flows.python.results",
    "flows.batch_results": "flows.python.batch_results",
    "flows.load_results": "flows.python.load_results",
    "flows.result_charts": "flows.python.result_charts",
    "flows.run_data": "flows.python.run_data",
    "flows.plain_arguments": "flows.python.plain_arguments",
    "flows.plain_intervention": "flows.python.plain_intervention",
    "flows.plain_parameters": "flows.python.plain_parameters",
    "flows.notebook": "flows.python.notebook",
    "flows.config.imported": "flows.python.imported",
    "flows.config.model_objects": "flows.python.model_objects",
    "flows.commands.compare_results": "flows.python.compare_results",
    "flows.commands": "flows.cli.commands",
    "flows.watch": "flows.cli.watch",
    "flows.benchmarks": "flows.speed.benchmarks",
    "flows.estimates": "flows.speed.estimates",
}
"""Each old folder or module below `quorumlab`, and its place today. The longest match counts."""
_NETWORK = "sim_core.built_in.engine"
_SETTINGS = ("", ".communication", ".detectors", ".protocol", ".traffic")
_COMPARISON = "sim_core.analysis.comparison"
_EXTERNAL = "sim_core.models.external"
_OF_WORKER = {
    "calling": "adapters arguments assignments constants facts hydra_app "
    "literals loading notebooks "
    "requirements seeds source spelling stepping wrappers ",
    "reading": "agent_tables attributes collections_log collectors columns kept_tables recorders "
    "report returned tables text units ",
    "checkpoints": "containers global_state idle_objects obstacles pickling snapshots spatial_index "
    "state_file written ",
    "trials": "by_hand own_way trial ",
}
MOVED = {
    # The first release had no package `quorumlab`.
    "flows": ["flows.python.api"],
    "flows.api": ["flows.python.api"],
    "flows.cli": ["flows.cli.main"],
    "sim_core": [],
    "sim_core.adversaries": [f"{_NETWORK}.adversaries"],
    "sim_core.adversaries.strategies": [f"{_NETWORK}.adversaries"],
    "sim_core.agents": ["sim_core.built_in.adapter.mesa_view"],
    "sim_core.config": [
        "sim_core.schema",
        *(f"{_NETWORK}.settings{part}" for part in _SETTINGS),
        "sim_core.config.experiment",
        "sim_core.config.design",
        "sim_core.config.ledger",
        "sim_core.built_in.adapter.model",
    ],
    "sim_core.consensus": [f"{_NETWORK}.consensus"],
    "sim_core.consensus.rules": [f"{_NETWORK}.consensus"],
    "sim_core.detectors": [f"{_NETWORK}.detectors", f"{_NETWORK}.detectors.base"],
    "sim_core.detectors.base": [f"{_NETWORK}.detectors.base"],
    "sim_core.errors": ["sim_core.errors"],
    "sim_core.model": ["sim_core.built_in.adapter.mesa_view"],
    "sim_core.network": [f"{_NETWORK}.topology", f"{_NETWORK}.dissemination"],
    "sim_core.plugins": [f"{_NETWORK}.plugins"],
    "sim_core.randomness": [f"{_NETWORK}.random_streams"],
    "sim_core.traffic": [f"{_NETWORK}.traffic", f"{_NETWORK}.traffic.base"],
    "sim_core.traffic.base": [f"{_NETWORK}.traffic.base"],
    # Moved in 0.3.0.
    "quorumlab.sim_core.delimited": ["sim_core.text.delimited"],
    "quorumlab.sim_core.escaping": ["sim_core.text.escaping"],
    "quorumlab.sim_core.fault_points": ["sim_core.system.machine.fault_points"],
    "quorumlab.sim_core.messages": ["sim_core.text.messages"],
    "quorumlab.sim_core.model_settings": ["sim_core.schema"],
    "quorumlab.sim_core.needs": ["sim_core.model_interface.needs"],
    "quorumlab.sim_core.operations": ["sim_core.ledger.operations"],
    "quorumlab.sim_core.compat.first_optimisation": ["sim_core.ledger.earlier.result_files"],
    "quorumlab.sim_core.plugins": ["sim_core.built_in.engine.plugins"],
    "quorumlab.sim_core.project": ["sim_core.system.folders.project"],
    "quorumlab.sim_core.rules": ["sim_core.model_interface.rules"],
    "quorumlab.sim_core.run_row": ["sim_core.runs.run_row"],
    "quorumlab.sim_core.simulation": [
        "sim_core.model_interface.wide_model",
        "sim_core.model_interface.simulation",
        "sim_core.model_interface.entries",
        "sim_core.model_interface.capabilities",
        "sim_core.metrics.meanings",
        "sim_core.schema",
    ],
    "quorumlab.sim_core.system": ["sim_core.system.machine.operating_system"],
    "quorumlab.sim_core.user_folders": ["sim_core.system.folders.user_folders"],
    "quorumlab.sim_core.versions.moment": ["sim_core.model_interface.planning_cache"],
    "quorumlab.sim_core.workspace": ["sim_core.system.folders.workspace"],
    "quorumlab.sim_core.yaml_limits": ["sim_core.text.yaml_limits"],
    "quorumlab.tasks.execution.utilisation": ["tasks.monitoring.utilisation"],
    "quorumlab.tasks.expectations": [
        "tasks.validation.ledger_rules",
        "tasks.validation.user_expectations",
    ],
    "quorumlab.tasks.json_files": ["tasks.report.json_files"],
    "quorumlab.tasks.machine": ["tasks.execution.capacity", "tasks.monitoring.environment"],
    "quorumlab.tasks.mlflow_additions": ["tasks.mlflow.additions"],
    "quorumlab.tasks.mlflow_client": ["tasks.mlflow.client"],
    "quorumlab.tasks.mlflow_connections": ["tasks.mlflow.connections"],
    "quorumlab.tasks.mlflow_content": ["tasks.mlflow.content"],
    "quorumlab.tasks.mlflow_creation": ["tasks.mlflow.creation"],
    "quorumlab.tasks.mlflow_curves": ["tasks.mlflow.curves"],
    "quorumlab.tasks.mlflow_database": ["tasks.mlflow.database"],
    "quorumlab.tasks.mlflow_groups": ["tasks.mlflow.groups"],
    "quorumlab.tasks.mlflow_runs": ["tasks.mlflow.runs"],
    "quorumlab.tasks.nights": ["tasks.history.nights"],
    "quorumlab.tasks.orchestrator": ["tasks.execution.orchestrator"],
    "quorumlab.tasks.prefect_artifacts": ["tasks.prefect.artifacts"],
    "quorumlab.tasks.prefect_records": ["tasks.prefect.flow_run_states"],
    "quorumlab.tasks.prefect_tasks": ["tasks.prefect.stages"],
    "quorumlab.tasks.rounds": ["tasks.execution.rounds"],
    "quorumlab.tasks.simulate_batch": ["tasks.execution.simulate_batch"],
    "quorumlab.tasks.start_over": ["tasks.history.start_over"],
    "quorumlab.tasks.versions": [
        "tasks.history.earlier_results",
        "sim_core.user_models.reuse_notes",
    ],
    # Moved after 0.3.0.
    "quorumlab.sim_core.analysis.causes": ["sim_core.compat.plain_warnings"],
    "quorumlab.sim_core.compat.wide_model": ["sim_core.model_interface.wide_model"],
    "quorumlab.sim_core.ledger.rules": ["sim_core.model_interface.rules"],
    "quorumlab.sim_core.analysis.calibration.approximate": [
        "sim_core.methods.calibration.approximate"
    ],
    "quorumlab.sim_core.analysis.calibration.data": ["sim_core.methods.calibration.data"],
    "quorumlab.sim_core.analysis.calibration.doubts": ["sim_core.methods.calibration.doubts"],
    "quorumlab.sim_core.analysis.calibration.findings": ["sim_core.methods.calibration.findings"],
    "quorumlab.sim_core.analysis.calibration.fit": ["sim_core.methods.calibration.fit"],
    "quorumlab.sim_core.analysis.calibration.mixture": ["sim_core.methods.calibration.mixture"],
    "quorumlab.sim_core.analysis.calibration.noise": ["sim_core.methods.calibration.noise"],
    "quorumlab.sim_core.analysis.calibration.proposals": ["sim_core.methods.calibration.proposals"],
    "quorumlab.sim_core.analysis.calibration.result": ["sim_core.methods.calibration.result"],
    "quorumlab.sim_core.analysis.calibration.sampler": ["sim_core.methods.calibration.sampler"],
    "quorumlab.sim_core.analysis.calibration.tempering": ["sim_core.methods.calibration.tempering"],
    "quorumlab.sim_core.analysis.calibration.times": ["sim_core.methods.calibration.times"],
    "quorumlab.sim_core.analysis.calibration.weights": ["sim_core.methods.calibration.weights"],
    "quorumlab.sim_core.analysis.optimisation.report": ["sim_core.methods.search.report"],
    "quorumlab.sim_core.analysis.optimisation.sampler": ["sim_core.methods.search.sampler"],
    "quorumlab.sim_core.analysis.optimisation.trials": ["sim_core.methods.search.trials"],
    "quorumlab.tasks.charts.calibration": ["sim_core.methods.calibration.charts"],
    "quorumlab.tasks.charts.drawing": ["sim_core.findings.charts.drawing"],
    "quorumlab.tasks.charts.gallery": [
        "sim_core.findings.charts.gallery",
        "sim_core.methods.search.charts",
    ],
    "quorumlab.tasks.charts.metadata": ["sim_core.findings.charts.metadata"],
    "quorumlab.tasks.charts.points": ["sim_core.findings.charts.points"],
    "quorumlab.tasks.charts.sensitivity": ["sim_core.methods.sensitivity.charts"],
    "quorumlab.tasks.charts.theme": ["sim_core.findings.charts.theme"],
    "quorumlab.tasks.charts.tradeoffs": ["sim_core.findings.charts.tradeoffs"],
    "quorumlab.tasks.charts.uncertainty": ["sim_core.findings.charts.uncertainty"],
    "quorumlab.sim_core.analysis.stored_calibration": ["sim_core.methods.calibration.stored"],
    "quorumlab.sim_core.analysis.sensitivity": ["sim_core.methods.sensitivity.indices"],
    "quorumlab.sim_core.analysis.stored_sensitivity": ["sim_core.methods.sensitivity.stored"],
    "quorumlab.sim_core.analysis.stopping": ["sim_core.methods.until.stopping"],
    "quorumlab.sim_core.analysis.calibration": [],
    "quorumlab.sim_core.analysis.optimisation": [],
    "quorumlab.tasks.charts": [],
    "quorumlab.sim_core.runs.priors": ["sim_core.methods.calibration.priors"],
    "quorumlab.sim_core.ledger.growth": ["tasks.history.growth"],
    # Moved after 0.4.0.
    f"quorumlab.{_EXTERNAL}.detection.trials": ["sim_core.user_models.trials.first_steps"],
    f"quorumlab.{_EXTERNAL}.table_sizes": ["sim_core.user_models.trials.table_sizes"],
    f"quorumlab.{_EXTERNAL}.check": ["sim_core.user_models.trials.check"],
    f"quorumlab.{_EXTERNAL}.worker.table_sample": [
        "sim_core.user_models.model_process.trials.trial"
    ],
    **{
        f"quorumlab.{_EXTERNAL}.worker.{name}": [
            f"sim_core.user_models.model_process.{folder}.{name}"
        ]
        for folder, names in _OF_WORKER.items()
        for name in names.split()
    },
    "quorumlab.tasks.mlflow.live.process": ["tasks.mlflow.publisher"],
    f"quorumlab.{_EXTERNAL}.edits.editable": ["sim_core.user_models.edits.document"],
    # Moved after 0.5.0.
    "quorumlab.sim_core.models": [],
    f"quorumlab.{_EXTERNAL}.host": ["sim_core.user_models.loaded_model"],
    "quorumlab.flows.deployed": ["flows.deployed.experiment_steps"],
    "quorumlab.flows.commands.clean": ["flows.clean_up"],
    f"quorumlab.{_COMPARISON}.over_steps": [f"{_COMPARISON}.early_ends"],
    f"quorumlab.{_COMPARISON}.sweeps.outcomes": [f"{_COMPARISON}.sweeps.two_groups"],
    # Moved after 0.7.0.
    "quorumlab.sim_core.findings.figures.draw": [
        "sim_core.findings.charts.of_table",
        "sim_core.findings.figures.source",
    ],
}
"""Each old module, and the modules below `quorumlab` that have its names now."""
MOVED_MEMBERS = {
    "quorumlab.sim_core.model_interface.provenance.ProjectVersions": "sim_core.project_versions",
    "quorumlab.flows.cli.commands.run.profile_run": "flows.cli.commands.profile",
    "quorumlab.flows.cli.services.benchmark": "flows.cli.speed",
    "quorumlab.flows.cli.services.profile": "flows.cli.speed",
}
"""Each name that has left a module which still exists, and the module that has it now."""
RENAMED = {
    "CheckpointUnwritten": "FileWriteError",
    "ExperimentConfig": "NetworkExperiment",
    "FileUnwritten": "FileWriteError",
    "Honest": "Adversary",
    "ModelConfig": "NetworkConfig",
    "Stationary": "Detector",
    "Unavailable": "ServiceUnavailable",
}
"""Names of the first release."""
RENAMED_IN = {
    "quorumlab.sim_core.versions.moment": {
        "Moment": "PlanningCache",
        "current_moment": "current_planning_cache",
        "one_moment": "planning_cache",
    },
    "quorumlab.tasks.start_over": {"Kept": "RenamedExperiment", "make_way": "rename_if_outdated"},
    f"quorumlab.{_EXTERNAL}.edits.editable": {"Editable": "Document"},
    f"quorumlab.{_EXTERNAL}.host": {"Host": "LoadedModel"},
    f"quorumlab.{_COMPARISON}.sweeps.outcomes": {
        "TwoOutcomes": "TwoGroups",
        "two_outcomes": "two_groups",
    },
}
"""Names of later releases, by their old module."""
PROGRAMS = {"flows.register": "quorumlab.flows.services.register"}
"""Modules that are run with `python -m`."""
REMOVED = {
    "sim_core.contracts": "To check a plug-in, run an experiment with it, then `quorumlab verify` and "
    "`quorumlab replay`. The contract tests are in tests/unit/sim_core/built_in/engine/contracts of quorumlab's source",
}


def spec_of(name: str) -> ModuleSpec | None:
    """Return how to load an old module; None if no release had it.

    Raises:
        ImportError: it was removed.
    """
    if name in REMOVED:
        raise ImportError(f"{name} was removed. {REMOVED[name]}", name=name)
    if name in PROGRAMS and (program := find_spec(PROGRAMS[name])):
        return spec_from_file_location(name, program.origin)
    if name in MOVED:
        modules = [f"quorumlab.{each}" for each in MOVED[name]]
        if len(modules) != 1 or _is_of_first_release(name) or name in RENAMED_IN:
            return ModuleSpec(name, _ViewLoader(modules), is_package=True)
        return ModuleSpec(name, _AliasLoader(modules[0]), is_package=True)
    today = todays_name(name)
    found = None if today == name else find_spec(today)
    if found is None:
        return None
    if found.submodule_search_locations is not None:
        return ModuleSpec(name, _ViewLoader([today]), is_package=True)
    # Prefect reads the name and the parameters of a deployed flow from the file of its entry point.
    return ModuleSpec(name, _AliasLoader(today), origin=found.origin)


def todays_name(module: str) -> str:
    """Return the name of a module after the moves in `MOVED_WHOLE`."""
    return _moved(module, MOVED_WHOLE)


def name_before_moves(module: str) -> str:
    """Return the name that a module had in 0.5.0. Run keys contain it, so they must not follow a move."""
    return _moved(module, {today: old for old, today in MOVED_WHOLE.items()})


def _moved(module: str, places: dict[str, str]) -> str:
    name = module.removeprefix("quorumlab.")
    matches = [place for place in places if f"{name}.".startswith(f"{place}.")]
    if name == module or not matches:
        return module
    place = max(matches, key=len)
    return f"quorumlab.{places[place]}{name.removeprefix(place)}"


def moved_member(module: str, name: str) -> Any:
    """Return what a release had under a name in a module, for that module's `__getattr__`.

    Raises:
        AttributeError: no such name has moved.
    """
    today = MOVED_MEMBERS.get(f"{module}.{name}")
    if today is not None:
        return getattr(import_module(f"quorumlab.{today}"), name)
    # A package may have taken the name of an old module. Then Python never asks `spec_of` for that one.
    return getattr(_View(module, [f"quorumlab.{each}" for each in MOVED.get(module, ())]), name)


def _is_of_first_release(module: str) -> bool:
    return not module.startswith("quorumlab.")


class _AliasLoader(Loader):
    """Gives a module that has moved as a whole its old name too."""

    def __init__(self, today: str) -> None:
        self._today = today

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(self._today)


class _ViewLoader(Loader):
    """Makes a module that looks its names up in several of today's."""

    def __init__(self, modules: list[str]) -> None:
        self._modules = modules

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return _View(spec.name, self._modules)

    def exec_module(self, module: ModuleType) -> None:
        """Do nothing: a view imports when it is asked for a name."""


class _View(ModuleType):
    __quorumlab_alias__ = True

    def __init__(self, name: str, modules: list[str]) -> None:
        super().__init__(name)
        self._modules = modules

    def __getattr__(self, name: str) -> Any:
        modules = (import_module(each) for each in self._modules)
        is_first = _is_of_first_release(self.__name__)
        renamed = RENAMED if is_first else RENAMED_IN.get(self.__name__, {})
        if name == "__all__" and self._modules:
            names = {each for module in modules for each in vars(module) if each[0] != "_"}
            return sorted(names | {old for old, new in renamed.items() if new in names})
        if f"{self.__name__}.{name}" in MOVED:
            return import_module(f"{self.__name__}.{name}")
        current = renamed.get(name, name)
        for module in () if name.startswith("__") else modules:
            if hasattr(module, current):
                found = getattr(module, current)
                from quorumlab.sim_core.compat.plugins import old_base_class

                return old_base_class(found) if is_first and isinstance(found, type) else found
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")

"""What the interpreter of `warm.py` does once for all commands, and what it does for each."""

import os
import runpy
import sys
import tempfile
from importlib import import_module, invalidate_caches, reload
from pathlib import Path

from quorumlab.flows.environment import SETTINGS

MODULES = (
    "quorumlab.flows.cli.main",
    "quorumlab.flows.python.api",
    "quorumlab.flows.prefect_flow",
    "quorumlab.sim_core.user_models.model",
    "quorumlab.sim_core.built_in.adapter.model",
    "quorumlab.sim_core.answers.pictures.of_points",
    "alembic.command",
    "great_expectations",
    "mlflow.store.tracking.sqlalchemy_store",
    "prefect.flow_engine",
    "prefect.task_engine",
    "pyarrow.parquet",
    "scipy.stats",
)
"""Not Ray, which reads its token when it is imported."""


def preload():
    """Import the modules, and return what a fork calls once it has its folder and variables."""
    os.environ.update(SETTINGS, OPENBLAS_NUM_THREADS="1")
    for name in MODULES:
        import_module(name)
    runpy.run_path(str(Path(__file__).with_name("library_caches.py")))["install_caches"]()
    sys.modules["quorumlab.flows.assembly.compose"].compose_experiment([])
    import_module("quorumlab.sim_core.built_in.adapter.identity").model_version()
    return after_fork


def after_fork():
    tempfile.tempdir = None
    invalidate_caches()
    sys.modules["numpy.random"].seed()
    sys.modules["prefect.context"].refresh_global_settings_context()
    reload(sys.modules["sitecustomize"])  # it injects the faults

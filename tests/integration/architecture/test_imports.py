"""Importing a module only defines things."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

IMPORT_EVERYTHING = """
import importlib, json, os, pkgutil, random, sys, threading
import numpy as np
before = random.getstate(), np.random.get_state()[1].tolist(), os.listdir()
from quorumlab import sim_core
for module in pkgutil.walk_packages(sim_core.__path__, "quorumlab.sim_core."):
    if module.name != "quorumlab.sim_core.ledger.database.migrations.env":  # a script that Alembic executes
        importlib.import_module(module.name)
after = random.getstate(), np.random.get_state()[1].tolist(), os.listdir()
services = {"prefect", "ray", "mlflow", "hydra", "great_expectations"} & set(sys.modules)
print(json.dumps([before == after, threading.active_count(), sorted(services)]))
"""


@pytest.mark.nightly
def test_importing_the_model_has_no_effects(tmp_path: Path):
    command = [sys.executable, "-W", "error", "-c", IMPORT_EVERYTHING]
    process = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path)
    assert process.returncode == 0, process.stderr
    assert json.loads(process.stdout) == [True, 1, []]


def test_help_imports_no_slow_library(tmp_path: Path):
    code = (
        "import sys; from quorumlab.flows.cli.main import application\n"
        "application(); print(*sys.modules)"
    )
    process = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, cwd=tmp_path
    )
    assert "quorumlab.flows.cli.commands.compare" in process.stdout, process.stderr
    slow = {"numpy", "pandas", "scipy", "sqlalchemy", "hydra", "prefect", "mlflow", "ray"}
    assert not slow & set(process.stdout.split())

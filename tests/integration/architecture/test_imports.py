"""What is imported, and what works without it."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

IMPORT_EVERYTHING = """
import importlib, json, os, pkgutil, random, sys, threading
import numpy as np
before = random.getstate(), np.random.get_state()[1].tolist(), os.listdir()
from quorumlab import sim_core
for module in pkgutil.walk_packages(sim_core.__path__, "quorumlab.sim_core."):
    if module.name != "quorumlab.sim_core.ledger.migrations.env":  # a script that Alembic executes
        importlib.import_module(module.name)
after = random.getstate(), np.random.get_state()[1].tolist(), os.listdir()
services = {"prefect", "ray", "mlflow", "hydra", "great_expectations"} & set(sys.modules)
print(json.dumps([before == after, threading.active_count(), sorted(services)]))
"""


def test_importing_the_model_has_no_effects(tmp_path: Path):
    command = [sys.executable, "-W", "error", "-c", IMPORT_EVERYTHING]
    process = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path)
    assert process.returncode == 0, process.stderr
    assert json.loads(process.stdout) == [True, 1, []]


def test_tables_are_compared_where_no_service_is_installed(tmp_path: Path) -> None:
    (tmp_path / "results.csv").write_text("kind,f1\na,1\na,2\na,1\nb,8\nb,9\nb,8\n")
    absent = ["ray", "prefect", "mlflow", "great_expectations", "hydra", "numba", "mesa"]
    argv = ["quorumlab", "compare", "results.csv", "--point", "kind"]
    program = f"""
import sys
sys.modules.update(dict.fromkeys({absent}))
sys.argv = {argv}
from quorumlab.flows.cli.main import main
main()
"""
    command = [sys.executable, "-c", program]
    process = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path)
    assert process.returncode == 0, process.stderr
    assert "b is higher: f1 is 8.33, 1.33 with a" in process.stdout

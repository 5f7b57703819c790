"""Sweep, kill and compare Mesa's examples in an environment with a different Mesa version."""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import pytest

from quorumlab.sim_core.user_models.process.request import seed_of
from tests.support.commands.program import Program, kill_everything

MESA = "mesa==3.2.0"
REPLICATES = 20
DIRECT = """
import hashlib, importlib, json, random, sys
import numpy

def derived(seed, name):  # docs/reference/models.md#derived-seeds
    return int.from_bytes(hashlib.sha256(f"{seed}/{name}".encode()).digest()[:4], "little") % 2**31

module, name, steps, runs = json.loads(sys.argv[1])
found = []
for parameters, seed in runs:
    random.seed(derived(seed, "random"))  # NetworkX draws from it
    numpy.random.seed(derived(seed, "numpy.random"))
    if name == "WolfSheep":
        from mesa.experimental.devs import ABMSimulator
        parameters["simulator"] = ABMSimulator()
    model = getattr(importlib.import_module(module), name)(**parameters, seed=seed)
    if name == "WolfSheep":  # its grass grows by scheduled events
        parameters["simulator"].run_for(steps)
    else:
        while model.running and model.steps < steps:
            model.step()
    values = getattr(model, "datacollector", None)
    values = {} if values is None else {k: v[-1] for k, v in values.model_vars.items() if v}
    numbers = {k: float(v) for k, v in values.items() if isinstance(v, (int, float, numpy.number))}
    found.append(numbers or {"agents": float(len(model.agents))})
print(json.dumps(found))
"""
"""The equivalent script without quorumlab."""


class Example(NamedTuple):
    """An example, and the values of two of its parameters."""

    name: str
    steps: int
    first: tuple[str, Any, Any]
    second: tuple[str, Any, Any]

    @property
    def module(self) -> str:
        return f"mesa.examples.{self.name.rpartition('.')[0]}.model"

    @property
    def model(self) -> str:
        return self.name.rpartition(".")[2]


def environment_with_mesa(folder: Path, package: str = MESA) -> Path:
    """Return the Python of a new environment with another Mesa, or another package; skip the test where none can be installed.

    Its other libraries are those of this program, to save half a minute.
    """
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    (site,) = folder.glob("lib/python*/site-packages")
    (site / "others.pth").write_text(sysconfig.get_path("purelib"))
    install = [
        sys.executable,
        "-m",
        "pip",
        "install",
        "--quiet",
        "--no-deps",
        "--target",
        site,
        package,
    ]
    done = subprocess.run(install, capture_output=True, text=True, check=False)
    if done.returncode != 0 and "CI" not in os.environ:
        pytest.skip(f"no {package} from the package index: {done.stderr[-300:]}")
    assert done.returncode == 0, done.stderr
    return folder / "bin" / "python"


def check_example(example: Example, python: Path, folder: Path) -> None:
    """Check that a sweep with random kills matches an undisturbed sweep and plain Mesa."""
    sweep = [f"parameters.{key}={json.dumps(a)},{json.dumps(b)}" for key, a, b in example[2:]]
    command = (
        "run", "-m", "--model", f"{example.module}:{example.model}", "--python", str(python), *sweep,
        f"simulation.steps={example.steps}", f"experiment.replicates={REPLICATES}",
        "experiment.name=example", "orchestrator=none", "tracking=off", "output.plots=false",
    )  # fmt: skip
    plain, killed = Program(folder / "plain"), Program(folder / "killed")
    for program in (plain, killed):
        program.folder.mkdir()
    moments = random.Random(example.name)
    n = 0
    while n < 3 * REPLICATES:
        n = moments.randint(n + 1, 4 * REPLICATES - 1)
        process = killed.start(*command)
        wanted = f"SELECT 1 WHERE (SELECT count(*) FROM summary) >= {n}"
        killed.wait_for(process, lambda: bool(killed.query(wanted)))  # noqa: B023
        kill_everything(process)
    for program in (plain, killed):
        done = program.run(*command)
        assert done.returncode == 0, done.stderr
    heads = "SELECT run_key, head FROM run ORDER BY run_key"
    assert killed.query(heads) == plain.query(heads)
    assert len(plain.query(heads)) == 4 * REPLICATES

    runs = pd.read_parquet(plain.workspace / "experiments" / "example" / "runs.parquet")
    keys = [key for key, *_ in example[2:]]
    parameters = runs[[f"parameters.{key}" for key in keys]].set_axis(keys, axis=1)
    calls = [
        (values, seed_of(1, replicate))
        for values, replicate in zip(parameters.to_dict("records"), runs["replicate"], strict=True)
    ]
    asked = json.dumps([example.module, example.model, example.steps, calls])
    direct = subprocess.run(
        [python, "-c", DIRECT, asked],
        env=os.environ | {"PYTHONHASHSEED": "0"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert direct.returncode == 0, direct.stderr
    expected = pd.DataFrame(json.loads(direct.stdout))
    found = runs[list(expected)]
    pd.testing.assert_frame_equal(found, expected, check_exact=True)

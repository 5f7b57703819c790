"""Run a model as its user would: in a plain interpreter or shell, in a fresh copy of all files."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
from typing import NamedTuple

from tests.model_oracle.cases import seed_of
from tests.model_oracle.sources import SAW, model_argument
from tests.model_oracle.trees import snapshot

PYTHON = f'python() {{ {shlex.quote(sys.executable)} -B -S "$@"; }}'
"""Without `site`, which would load the start-up code that quorumlab installs."""


class HandRun(NamedTuple):
    numbers: dict | None
    """None if the run has failed."""
    seen: set
    files: dict


def run_by_hand(case, replicate, tree, copy):
    """Return what a replicate gives and leaves in a copy of the user's files."""
    shutil.copytree(tree, copy, symlinks=True)
    seed = seed_of(case.experiment_seed, replicate)
    if case.is_command:
        command = model_argument(case).format(seed=seed)
    else:
        command = f"python -c {shlex.quote(_caller(case, seed))}"
    libraries = os.pathsep.join(map(sysconfig.get_path, ("purelib", "platlib")))
    done = subprocess.run(
        ["sh", "-c", f"{PYTHON}; {command}"],
        cwd=copy / "project",
        env=os.environ | {"PYTHONPATH": libraries, "OPENBLAS_NUM_THREADS": "1"},
        capture_output=True,
        text=True,
        timeout=120,
    )
    should_fail = case.story == "failure" and replicate == case.replicates - 1
    assert bool(done.returncode) == should_fail, f"the generated model is wrong:\n{done.stderr}"
    files = snapshot(copy)
    for name, entry in files.items():
        assert ".open" not in name or b"whole" in entry.content, f"{name} is cut off by hand"
    seen = {line for line in done.stderr.splitlines() if line.startswith(SAW)}
    return HandRun(None if should_fail else _numbers(case, done.stdout), seen, files)


def _caller(case, seed):
    lines = ["import json, model"]
    if not case.takes_seed:
        lines.append(f"import random; random.seed({seed})")
        lines += [f"import numpy; numpy.random.seed({seed})"] * ("global_numpy" in case.generators)
    argument = f"seed={seed}" * case.takes_seed
    if case.has_steps:
        lines += [f"made = model.Model({argument})", *["made.step()"] * case.steps]
    numbers = {
        "function": f"model.run({argument})",
        "class": "made.metrics()",
        "mesa": "{name: values[-1] for name, values in made.datacollector.model_vars.items()}",
    }
    return "\n".join([*lines, f"print(json.dumps({numbers[case.shape]}))"])


def _numbers(case, printed):
    if case.shape != "shell":
        return json.loads(printed)
    return {name: int(value) for name, value in (n.split(": ") for n in printed.splitlines())}

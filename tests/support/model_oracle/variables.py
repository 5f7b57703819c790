"""Models that read an environment variable, whose value changes between commands.

The model's result is 1000 * the variable + its parameter, so each run shows which value it has read. After
each command, all runs of the experiment must show the value that the command had.
"""

import json
import os
import random
from contextlib import chdir
from pathlib import Path
from unittest.mock import patch

from tests.support.commands.inline import QUICK, call
from tests.support.model_oracle.judging import Difference
from tests.support.model_oracle.through_quorumlab import ISOLATION, PATH

ONE_IN = 5
NAME = "ORACLE_TAX"
UNSET = 7
"""What the model takes if the variable is not set."""
READINGS = {
    "get": f"int(os.environ.get('{NAME}', {UNSET}))",
    "getenv": f"int(os.getenv('{NAME}') or {UNSET})",
    "in": f"int(os.environ['{NAME}']) if '{NAME}' in os.environ else {UNSET}",
    "copy": f"int(os.environ.copy().get('{NAME}', {UNSET}))",
    "loop": f"sum(int(v) for k, v in os.environ.items() if k == '{NAME}') or {UNSET}",
    "expandvars": f"int(os.path.expandvars('${NAME}').replace('${NAME}', '{UNSET}'))",
    "shell": f"int(subprocess.getoutput('echo ${{{NAME}:-{UNSET}}}'))",
    "program": f"int(subprocess.getoutput('printenv {NAME}') or {UNSET})",
}
"""With `program`, only a repeated run can show a change."""
SHAPES = {
    "import": "TAX = {0}\ndef run(size=1, seed=0): return {{'result': 1000 * TAX + size}}",
    "call": "def run(size=1, seed=0): return {{'result': 1000 * ({0}) + size}}",
    "class": """
class run:
    def __init__(self, size=1, seed=0): self.size, self.tax = size, {0}
    def step(self): pass
    def metrics(self): return {{'result': 1000 * self.tax + self.size}}
""",
    "script": "import sys\nprint('result:', 1000 * ({0}) + int(sys.argv[1]))",
}


def differences(seed, project):
    """Yield how the runs of some commands differ from what their environment gives."""
    rng = random.Random(f"variables {seed}")
    reading, shape = rng.choice(list(READINGS)), rng.choice(list(SHAPES))
    project.mkdir(parents=True)
    code = SHAPES[shape].format(READINGS[reading])
    (project / "model.py").write_text(f"import os, subprocess\n{code}\n")
    model = "python model.py {size} {seed}" if shape == "script" else "model.py:run"
    settings = QUICK | {"check_seed": "false", "experiment.replicates": 2}
    if isolation := os.environ.get(ISOLATION):
        settings["isolation"] = isolation
    if shape == "class":
        settings |= {"simulation.steps": 4, "checkpoint.every": 2}
    first, second = rng.sample((None, 1, 2), 2)
    for number, value in enumerate((first, second, rng.choice((first, second, 3)))):
        name = f"e{number}"
        overrides = [f"{key}={each}" for key, each in settings.items()]
        sizes = ",".join(map(str, range(1, number + 2)))
        arguments = ["run", "-m", "--model", model, f"parameters.size={sizes}", *overrides]
        done = _call(project, value, *arguments, f"experiment.name={name}")
        story = f"{reading} in {shape}, command {number} with {value}"
        if done.code:
            yield Difference("exit code with a variable", f"{story}: {done.err.strip()}")
        elif (taxes := _taxes(project, name)) != {value or UNSET}:
            yield Difference("runs of another value", f"{story}: {taxes}")
    _call(project, second, "resume", "e0", "experiment.replicates=3")
    if len(taxes := _taxes(project, "e0")) != 1:
        yield Difference("resume has mixed two values", f"{reading} in {shape}: {taxes}")


def _call(project, value, *arguments):
    variables = {"PATH": PATH} | ({} if value is None else {NAME: str(value)})
    with chdir(project), patch.dict(os.environ, variables):
        return call(*arguments, columns=400)


def _taxes(project, name):
    summary = json.loads(Path(project, "workspace/experiments", name, "summary.json").read_text())
    return {run["metrics"]["result"] // 1000 for run in summary["runs"]}

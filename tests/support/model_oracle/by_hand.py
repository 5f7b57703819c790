"""Run a model as its user would: in a plain interpreter or shell, in a fresh copy of all files."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.support.model_oracle.sources import SAW, model_argument
from tests.support.model_oracle.trees import snapshot

PYTHON = f'python() {{ {shlex.quote(sys.executable)} -B -S "$@"; }}'
"""Without `site`, which would load the start-up code that quorumlab installs."""
RUN_NOTEBOOK = """
import os
cells = json.load(open({path!r}))["cells"]
os.chdir(os.path.dirname({path!r}) or ".")
for cell in cells:
    if cell["cell_type"] == "code":
        exec("".join(line for line in cell["source"] if line[0] != "%"))
"""


class HandRun(NamedTuple):
    numbers: dict | None
    """None if the run has failed."""
    seen: set
    files: dict


def run_by_hand(case, replicate, tree, copy):
    """Return what a replicate gives and leaves in a copy of the user's files."""
    shutil.copytree(tree, copy, symlinks=True)
    seed = case.seed_of(replicate)
    if case.is_command:
        command = model_argument(case).format(seed=seed)
    else:
        command = f"python -c {shlex.quote(_caller(case, seed))}"
    with _edited(case.holder, seed, copy / "project"):
        done = _in_shell(f"{PYTHON}; {command}", copy)
    should_fail = case.story == "failure" and replicate == case.replicates - 1
    assert bool(done.returncode) == should_fail, f"the generated model is wrong:\n{done.stderr}"
    files = snapshot(copy)
    for name, entry in files.items():
        assert ".open" not in name or b"whole" in entry.content, f"{name} is cut off by hand"
    seen = {line for line in done.stderr.splitlines() if line.startswith(SAW)}
    return HandRun(None if should_fail else _numbers(case, done.stdout), seen, files)


def run_script(script, copy):
    """Run the text of a Python script in a copy of the user's files, and return the process."""
    file = copy.with_suffix(".py")
    file.write_text(script, "utf-8")
    return _in_shell(shlex.join([sys.executable, str(file)]), copy)


def _in_shell(command, copy):
    variables = {
        "PATH": os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()]),
        "PYTHONPATH": os.pathsep.join(map(sysconfig.get_path, ("purelib", "platlib"))),
        "OPENBLAS_NUM_THREADS": "1",
    }
    return subprocess.run(
        ["sh", "-c", command],
        cwd=copy / "project",
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=120,
    )


@contextmanager
def _edited(holder, seed, project):
    """Put a run's values into the file that holds them, and undo that afterwards."""
    if holder is None:
        yield
        return
    file = project / holder.path
    text = original = file.read_text()
    for old, new in holder.replacements(seed):
        assert text.count(old) == 1, f"{old} is not once in {holder.path}"
        text = text.replace(old, new)
    _save(file, text)
    yield
    _save(file, original)


def _save(file, text):
    mode = file.stat().st_mode
    file.chmod(0o600)
    file.write_text(text)
    file.chmod(mode)


def _caller(case, seed):
    lines = ["import json" if case.shape == "constants" else "import json, model"]
    if not case.takes_seed:
        lines.append(f"import random; random.seed({seed})")
        lines += [f"import numpy; numpy.random.seed({seed})"] * ("global_numpy" in case.generators)
    if case.shape == "constants":
        run = RUN_NOTEBOOK if case.holder.kind == "notebook" else "exec(open({path!r}).read())"
        return "\n".join([*lines, run.format(path=case.holder.path)])
    argument = f"seed={seed}" * (case.takes_seed and not case.has_seed_in_file)
    if case.has_steps:
        lines += [f"made = model.Model({argument})", *["made.step()"] * case.steps]
    if case.collects == "first":  # the state after the last step is not in the table yet
        lines.append("made.datacollector.collect(made)")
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

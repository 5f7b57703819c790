"""Commands of an earlier release, from git's history, and of today, both in the working folder."""

import os
import shlex
import subprocess
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from textwrap import dedent

import pytest

import quorumlab
from tests.support.commands.inline import call, own_environment
from tests.support.commands.warm import WarmPython
from tests.support.docs.pages import ROOT

QUICK = {
    "executor": "inline",
    "orchestrator": "none",
    "tracking": "off",
    "validation.mode": "off",
    "output.plots": "false",
    "experiment.name": "old",
}
"""Settings of every experiment, unless its command has the same keys."""
ONCE = "experiment.replicates=1"
FRESH = "fresh=true experiment.keep_old=true"
PRELOAD = """
import sys
sys.path.insert(0, {package!r})
import {module}, alembic.command, hydra, pandas, pyarrow.parquet, scipy.stats, sqlmodel
assert sys.modules[{module!r}].__file__.startswith({package!r})
"""
WIDE = 2000
"""Columns of the terminal, so that no message is broken into lines."""


def words_of(command):
    """Return the arguments of a command. Of two values for a key, the later one counts."""
    words = shlex.split(command)
    if words[0] not in ("run", "calibrate", "optimise"):
        return words
    words += [f"{key}={value}" for key, value in QUICK.items() if f" {key}=" not in command]
    return list({word.partition("=")[0]: word for word in words}.values())


@dataclass(frozen=True)
class Release:
    """Calling it executes a command that must end with `code`, and returns all that it said."""

    package: Path
    module: str
    warm: WarmPython
    variables: dict[str, str]

    def __call__(self, command, code=0, **variables):
        main = f"import sys; del sys.path[0]; from {self.module} import main; main()"
        return self.python(main, *words_of(command), code=code, **variables)

    def python(self, source, *arguments, code=0, **variables):
        """Execute a script that imports the release as `quorumlab`."""
        with own_environment():
            environment = os.environ | {"COLUMNS": str(WIDE), **self.variables, **variables}
        pipes = {
            "stdin": subprocess.DEVNULL,
            "stdout": subprocess.PIPE,
            "stderr": subprocess.STDOUT,
        }
        process = self.warm.start(
            "-c", dedent(source), *arguments, env=environment, text=True, **pipes
        )
        said, _ = process.communicate()
        print(f"release: {shlex.join(arguments)}\n{said}")
        assert process.returncode == code, said
        return said


@contextmanager
def released(
    commit, folder, package="deployments/package", module="quorumlab.flows.cli.main", **variables
):
    """Unpack a release and yield it. It uses today's libraries, and `module` is its command."""
    packed = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True)
    if packed.returncode:
        pytest.skip(f"needs the whole history: {packed.stderr.decode()}")
    subprocess.run(["tar", "-x", "-C", folder], input=packed.stdout, check=True)
    package = folder / package
    with own_environment():
        warm = WarmPython(
            PRELOAD.format(package=str(package), module=module), os.environ | variables
        )
    with closing(warm):
        yield Release(package, module, warm, variables)


def today(command, code=0, **variables):
    """Execute a command of today that must end with `code`, and return all that it said."""
    with pytest.MonkeyPatch.context() as patch:
        for name, value in variables.items():
            patch.setenv(name, value)
        done = call(*words_of(command), columns=WIDE)
    print(f"today: {command}\n{done.out}{done.err}")
    assert done.code == code, done.out + done.err
    return done.out + done.err


def values(column, name="old"):
    """Return a column of an experiment's runs, as today's code reads it."""
    return quorumlab.load(name).runs[column].tolist()

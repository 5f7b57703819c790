"""Prepare a process to execute thousands of commands. This cannot be undone."""

import gc
import importlib.metadata
import sys
from functools import cache

import yaml

from tests.support.command_oracle.judge import expect_code
from tests.support.command_oracle.projects import Project
from tests.support.command_oracle.studies import Study
from tests.support.command_oracle.terminal import empty_folder
from tests.support.command_oracle.user import User
from tests.support.commands.library_caches import install_caches


def warm_up():
    """Import all that commands need, so that forks do not have to, and install the caches."""
    freeze, gc.freeze = gc.freeze, lambda: None  # a command would keep its garbage for ever
    yaml.SafeDumper = getattr(yaml, "CSafeDumper", yaml.SafeDumper)
    install_caches()
    for model in ("network", "Walk"):
        with empty_folder():
            user = User()
            user.save(Project(model))
            study = Study("warm", user.project, (1, 2), 2, 3, max_value=1000)
            user.terminal.write(study.files())
            expect_code(user.terminal.call(study.command()), 0)
    for function in (importlib.metadata.entry_points, importlib.metadata.version):
        _replace_in_quorumlab(function, cache(function))
    gc.collect()
    freeze()


def _replace_in_quorumlab(function, other):
    for name, module in list(sys.modules.items()):
        if name.startswith("quorumlab.") and vars(module).get(function.__name__) is function:
            setattr(module, function.__name__, other)

"""Prepare a process to execute thousands of commands. This cannot be undone.

Libraries are made to remember what each command would work out again. Nothing that they remember
depends on a workspace.
"""

import copy
import gc
import importlib.metadata
import sys
from functools import cache

import typer
import yaml
from hydra.core.override_parser.overrides_parser import OverridesParser
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.engine import Engine
from sqlalchemy.util import LRUCache

from tests.support.command_oracle.judge import expect_code
from tests.support.command_oracle.projects import Project
from tests.support.command_oracle.studies import Study
from tests.support.command_oracle.terminal import empty_folder
from tests.support.command_oracle.user import User


def warm_up():
    """Import all that commands need, so that forks do not have to, and install the caches."""
    freeze, gc.freeze = gc.freeze, lambda: None  # a command would keep its garbage for ever
    typer.main.get_command = cache(typer.main.get_command)
    yaml.SafeDumper = getattr(yaml, "CSafeDumper", yaml.SafeDumper)
    _share_compiled_sql()
    _remember_overrides()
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


def _share_compiled_sql():
    """SQLAlchemy compiles each statement once for an engine, and a command opens several engines."""
    shared = LRUCache(2_000)
    Engine._compiled_cache = property(lambda _: shared, lambda *_: None)
    SQLiteDialect_pysqlite.__hash__ = lambda _: 0  # the dialect is part of the cache's keys
    SQLiteDialect_pysqlite.__eq__ = lambda one, other: (
        type(one) is type(other) and one._json_serializer is other._json_serializer
    )


def _remember_overrides():
    parsed, parse = {}, OverridesParser.parse_rule

    def parse_once(self, text, rule):
        if (text, rule) not in parsed:
            parsed[text, rule] = parse(self, text, rule)
        return copy.copy(parsed[text, rule])

    OverridesParser.parse_rule = parse_once

"""Let libraries remember what every command of a long-lived process would work out again.

Nothing of quorumlab is cached, and no entry depends on a workspace. Programs in a new interpreter
run without these caches.
"""

import copy
import importlib.metadata
import pickle  # noqa: TID251 - the quickest deep copy, within one process
import sys
from functools import cache, lru_cache

import importlib_metadata
import threadpoolctl
import typer
from hydra._internal import defaults_list
from hydra._internal.config_loader_impl import ConfigLoaderImpl
from hydra.core.config_store import ConfigStore
from hydra.core.override_parser.overrides_parser import OverridesParser
from omegaconf import OmegaConf, base
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.engine import Engine
from sqlalchemy.util import LRUCache


@cache
def install_caches():
    """This cannot be undone."""
    typer.main.get_command = cache(typer.main.get_command)
    _share_compiled_sql()
    _remember_overrides()
    _remember_yaml_files()
    _remember_stored_schemas()
    _remember_merged_files()
    _skip_unused_choices()
    _remember_thread_pools()
    for module in (importlib.metadata, importlib_metadata):  # the backport takes over once imported
        _remember_package_metadata(module.Distribution)
    _remember_interpolations()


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
        return copy.deepcopy(parsed[text, rule])

    OverridesParser.parse_rule = parse_once


def _remember_yaml_files():
    """The key is the file's text, so an edit is always seen."""
    loaded, load = {}, OmegaConf.load

    def load_once(file):
        if not hasattr(file, "seek"):
            return load(file)
        if (text := file.read()) not in loaded:
            file.seek(0)
            loaded[text] = pickle.dumps(load(file))
        return pickle.loads(loaded[text])

    OmegaConf.load = staticmethod(load_once)


def _remember_stored_schemas():
    """Hydra copies its own schema for each composition. Storing a name again gives a new object."""
    loaded = {}

    def load_once(store, config_path):
        stored = store._load(config_path)
        if id(stored) not in loaded:
            loaded[id(stored)] = stored, pickle.dumps(stored)
        return pickle.loads(loaded[id(stored)][1])

    ConfigStore.load = load_once


def _remember_merged_files():
    """The key is the place and content of each file. Hydra applies the overrides afterwards."""
    merged, merge = {}, ConfigLoaderImpl._compose_config_from_defaults_list

    def merge_once(self, defaults, repo):
        key = tuple(
            (each.config_path, each.package, repr(repo.load_config(each.config_path).config))
            for each in defaults
        )
        if key not in merged:
            merged[key] = pickle.dumps(merge(self, defaults, repo))
        return pickle.loads(merged[key])

    ConfigLoaderImpl._compose_config_from_defaults_list = merge_once


def _skip_unused_choices():
    """For each file, Hydra lists all choices, in case its defaults have an interpolation."""
    create = defaults_list._create_interpolation_map

    def create_if_used(overrides, defaults, self_added):
        is_used = any(each.is_interpolation() for each in defaults)
        return create(overrides, defaults, self_added) if is_used else None

    defaults_list._create_interpolation_map = create_if_used


def _remember_thread_pools():
    """threadpoolctl searches all loaded libraries at each call. Only an import loads another."""
    controller = threadpoolctl.ThreadpoolController
    search = controller._load_libraries

    @lru_cache(maxsize=1)
    def pools(_n_modules):
        search(empty := controller._from_controllers([]))
        return empty.lib_controllers

    controller._load_libraries = lambda self: self.lib_controllers.extend(pools(len(sys.modules)))


def _remember_package_metadata(kind):
    """A package's version takes parsing its whole description. The key is the file's text."""
    parsed, parse = {}, kind.metadata.fget

    def parse_once(package):
        if not (text := package.read_text("METADATA")):
            return parse(package)
        if text not in parsed:
            parsed[text] = parse(package)
        return parsed[text]

    kind.metadata = property(parse_once)


def _remember_interpolations():
    """OmegaConf parses a text such as `${a.b}` each time that it is read."""
    base.parse = lru_cache(maxsize=1_000)(base.parse)

"""Let libraries remember what every command of a long-lived process would work out again.

No function of quorumlab is cached, and no entry depends on a workspace. The package's own `conf/` must
not change meanwhile. Programs in a new interpreter run without these caches.
"""

import copy
import importlib.metadata
import os
import pickle  # noqa: TID251 - the quickest deep copy, within one process
import sys
from contextlib import suppress
from dataclasses import replace
from functools import cache, lru_cache
from io import FileIO

import psutil
import threadpoolctl
import typer
import yaml
from hydra._internal import config_loader_impl, defaults_list
from hydra._internal.config_loader_impl import ConfigLoaderImpl
from hydra._internal.config_repository import ConfigRepository
from hydra._internal.sources_registry import SourcesRegistry
from hydra.core.config_store import ConfigStore
from hydra.core.override_parser import overrides_parser
from hydra.core.override_parser.overrides_parser import OverridesParser
from hydra.core.plugins import Plugins
from omegaconf import OmegaConf, base
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.engine import Engine
from sqlalchemy.util import LRUCache

from quorumlab.flows.config.files.search_path import CONF

KERNEL_THREAD = 0x200000
"""PF_KTHREAD, among the flags of a process in /proc/PID/stat."""


@cache
def install_caches():
    """This cannot be undone."""
    typer.main.get_command = cache(typer.main.get_command)
    _share_compiled_sql()
    _remember_overrides()
    _remember_yaml_files()
    _remember_yaml_sections()
    _remember_stored_schemas()
    _remember_merged_files()
    _remember_defaults_lists()
    _remember_choices()
    _remember_hydras_own_files()
    _remember_thread_pools()
    _remember_package_metadata(importlib.metadata.Distribution)
    _remember_interpolations()
    if sys.platform == "linux":
        _remember_lasting_parents()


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
            parsed[text, rule] = pickle.dumps(parse(self, str(text), rule))  # not a subclass
        return pickle.loads(parsed[text, rule])

    OverridesParser.parse_rule = parse_once
    overrides_parser.create_functions = cache(overrides_parser.create_functions)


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


def _remember_yaml_sections():
    """Each experiment writes its configuration, and most sections have their defaults."""
    dumped, dump = {}, yaml.dump

    def dump_section(item, options):
        if (key := repr((item, options))) not in dumped:
            dumped[key] = dump(dict([item]), **options)
        return dumped[key]

    def dump_once(values, *stream, **options):
        if not stream and type(values) is dict and "experiment" in values and "Dumper" in options:
            text = "".join(dump_section(item, options) for item in values.items())
            if options.get("sort_keys") is False and "&id" not in text:  # anchors are numbered
                return text
        return dump(values, *stream, **options)

    yaml.dump = dump_once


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

    def content_of(default, repo):
        if not hasattr(default, "content"):  # an entry of a remembered list has it
            default.content = repr(repo.load_config(default.config_path).config)
        return default.content

    def merge_once(self, defaults, repo):
        key = tuple((each.config_path, each.package, content_of(each, repo)) for each in defaults)
        if key not in merged:
            merged[key] = pickle.dumps(merge(self, defaults, repo))
        return pickle.loads(merged[key])

    ConfigLoaderImpl._compose_config_from_defaults_list = merge_once


def _remember_defaults_lists():
    """Without a user's folder, the same choices lead to the same files until a plug-in is stored."""
    lists, create, store = {}, defaults_list.create_defaults_list, ConfigStore.store

    def create_once(repo, overrides_list, **options):
        if [source.path for source in repo.get_sources()] != ["hydra.conf", str(CONF), ""]:
            return create(repo, overrides_list=overrides_list, **options)
        values = defaults_list.Overrides(repo, overrides_list).config_overrides
        choices = [each.input_line for each in overrides_list if each not in values]
        if (key := repr((choices, options))) not in lists:
            lists[key] = create(repo, overrides_list=overrides_list, **options)
        return replace(lists[key], config_overrides=values)

    def forget_and_store(*arguments, **options):
        lists.clear()
        store(*arguments, **options)

    config_loader_impl.create_defaults_list, ConfigStore.store = create_once, forget_and_store


def _remember_choices():
    """For each file, Hydra lists all choices, in case its defaults have an interpolation."""
    created, create = {}, defaults_list._create_interpolation_map

    def create_once(overrides, defaults, self_added):
        if not any(each.is_interpolation() for each in defaults):
            return None
        if (key := repr((overrides.known_choices, defaults, self_added))) not in created:
            created[key] = create(overrides, defaults, self_added)
        return created[key]

    defaults_list._create_interpolation_map = create_once


def _remember_hydras_own_files():
    """Hydra seeks each name in its package first, and copies all sources, which it only reads."""
    ConfigRepository.__deepcopy__ = lambda self, _: copy.copy(self)
    answers = {}

    def once(ask):
        def ask_once(source, config_path):
            if (
                key := (ask, source.path, config_path)
            ) not in answers or source.provider != "hydra":
                answers[key] = ask(source, config_path)
            return answers[key]

        return ask_once

    Plugins.instance()  # it loads the classes of sources anew
    kind = SourcesRegistry.instance().resolve("pkg")
    kind.is_config, kind.is_group = once(kind.is_config), once(kind.is_group)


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


def _remember_lasting_parents():
    """To list children, psutil reads every process's parent. Most are threads of the kernel."""
    lasting = {}

    def parent_of(process):
        if (key := (process.name, process.inode())) in lasting:  # a reused id has another inode
            return lasting[key]
        with FileIO(f"{process.path}/stat") as file:
            fields = file.read(200).rpartition(b")")[2].split(maxsplit=7)
        if int(fields[6]) & KERNEL_THREAD:
            lasting[key] = int(fields[1])
        return int(fields[1])

    def parents():
        found = {}
        for process in list(os.scandir("/proc")):
            if process.name.isdecimal():
                with suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                    found[int(process.name)] = parent_of(process)
        return found

    psutil._ppid_map = parents

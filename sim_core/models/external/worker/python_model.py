"""A model that is written in Python, from its import to the last response of a run."""

from __future__ import annotations

import importlib
import os
import re
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NoReturn

from .arguments import describe, parameters_of
from .collectors import watch_collectors
from .gathering import gathered
from .generators import derived_seed
from .libraries import library_versions
from .loading import (
    ImportedTwice,
    ImportWatch,
    find,
    forget,
    forget_log_handlers,
    load,
    locate,
    own_modules,
    parts_of,
)
from .protocol import WORKER, NeedsWrapper, Unusable, Values
from .report import Report
from .returned import metrics_of, unpacked
from .seeds import Seeds, seed_as
from .shapes import Finished, Function, shape_of
from .snapshots import run_steps
from .source import functions_in
from .stateless import is_stateless
from .stepping import Driver
from .text import ResultFile, read_printed

NOT_FORKED = ("duckdb", "grpc", "jax", "jpype", "juliacall", "mpi4py", "polars", "tensorflow")
"""Libraries whose threads a fork would lose."""
STOPS = re.compile(r"\.running = (?!True)|(?:self|model)\.stop\(\)")
SEEDING = re.compile(
    r"(?:seed|default_rng|random_no|\bRandom\b|RandomState)\w* ?[(=]([^,)\n]*)", re.IGNORECASE
)
"""Code that makes a seed of something."""
EXIT_CODE = ("main", {"result": 0})
"""A function and its metrics, if it probably returns only that it has succeeded."""
PRINTED = 2
"""Descriptor of the file that takes what the model prints."""
WRAPPER = """{reason}.
A few lines can tell quorumlab how to run it. Adapt these, save them as {file}, and use --model {file}:run

    from {module} import {name}

    def run({signature}):
        model = {name}({arguments})
        ...  # run it as you do by hand
        return {{"wait": model.wait}}  # your results"""


class PythonModel:
    """A function or class, named as `FILE.py:NAME` or `MODULE:NAME`."""

    def __init__(self, target: str) -> None:
        self.target, self.folder = target, Path.cwd()
        self.location, self.name = parts_of(target) or ("", "")
        self.module_name = ""
        self.shape: Function | None = None
        self.seeds = Seeds()
        watch_collectors()

    def _load(self) -> Any:
        self.module_name = self.module_name or locate(self.location)
        return load(self.location, self.module_name)

    def describe(self) -> Values:
        """Import the model and return its parameters and capabilities.

        What is under `known` comes back with each request, because a fresh interpreter needs it.
        """
        with ImportWatch() as watch:
            module = self._load()
        own, used = own_modules(self.module_name), self.seeds.used()
        is_shared = not (used or watch.makers & own.keys() or watch.has_open_files())
        try:
            self.shape = shape_of(module, self.name)
        except (NeedsWrapper, TypeError) as error:
            self._show_wrapper(error)
        found = self.shape.describe()
        if self.module_name in own:
            functions_in(own[self.module_name])  # parsed once, and not in each fork
        files = filter(Path.is_file, map(Path, own.values()))
        source = "\n".join(file.read_text("utf-8", "replace") for file in files)
        can_fork = sys.platform != "darwin" and sys.modules.keys().isdisjoint(NOT_FORKED)
        return {
            **found,
            "known": dict(found.get("known", {}), used=used, anew=[] if is_shared else list(own)),
            "isolation": "fork" if can_fork else "process",
            "is_stateless": is_shared
            and type(self.shape) is Function
            and is_stateless(self.shape.factory),
            "starts_slowly": not (can_fork and is_shared) or "numba" in sys.modules,
            "words": sorted(set(re.findall(r"\w+", source))),
            "seed_words": re.findall(r"\w+", " ".join(SEEDING.findall(source))),
            "stops": bool(STOPS.search(source)),
            "libraries": library_versions(),
        }

    def _prepare(self, request: Values) -> Function:
        """Seed the generators, and import the model if this run cannot use an earlier import."""
        is_passed, is_shared = bool(request["seed_parameter"]), request["seeding"] == "shared"
        self.seeds.start(request["seed"], is_passed=is_passed, is_shared=is_shared)
        known = request["known"]
        if self.shape is not None and (not known["anew"] or request["isolation"] == "none"):
            return self.shape
        os.chdir(self.folder)
        for name in known["anew"]:
            forget(name)
        forget_log_handlers(known["anew"])
        try:
            module = self._load()
        except Exception as error:
            if self.shape is None:
                raise
            raise ImportedTwice from error
        self.seeds.after_import(known["used"])
        return shape_of(module, self.name)

    def execute(self, request: Values) -> Iterator[Values]:
        """Yield the metrics of each step and checkpoints, if the model has any, and its results."""
        shape, collect = self._prepare(request), request["collect"]
        file = ResultFile(collect["file"]) if collect["file"] else None
        printed_from = os.fstat(PRINTED).st_size
        classes = {name: self._find(place) for name, place in request["classes"].items()}
        try:
            started = shape.start(_with_seed(request), dict(request, classes=classes))
            if isinstance(started, Driver):
                yield from gathered(run_steps(started, request, self.module_name))
                report, metrics = started.report, started.final()
                end = {"length": started.length, "is_running": started.running}
            else:
                report, end = Report(), {}
                value = unpacked(started.value, collect["names"], shape.names)
                metrics = metrics_of(
                    value, started.model, collect["attributes"], shape.parameters, report
                )
            is_call = isinstance(started, Finished)
            if file is not None:
                metrics.update(report.flatten(file.read(report), has_series=is_call))
            elif is_call and (not metrics or (self.name, metrics) == EXIT_CODE):
                printed = read_printed(PRINTED, printed_from, report)
                metrics = {**report.flatten(printed, has_series=True), **metrics}
                if printed:
                    report.warn(
                        "The model returns no results, so they are read from what it prints."
                    )
            if not metrics:
                raise NeedsWrapper(
                    f"{self.name} reported no number. If its results are in attributes or in a file, "
                    "set collect.attributes=[NAME,...] or collect.file=results.csv"
                )
        except (NeedsWrapper, TypeError) as error:
            self._show_wrapper(error)
        yield {**report.done(metrics), **end}

    def _find(self, place: str) -> Any:
        module, _, name = place.rpartition(":")
        return find(importlib.import_module(module or self.module_name), name)

    def _show_wrapper(self, error: Exception) -> NoReturn:
        """Raise an error, with a wrapper if it comes from how the model is called."""
        if isinstance(error, NeedsWrapper):
            raise Unusable(self._wrapper(str(error))) from error
        raised_in = traceback.extract_tb(error.__traceback__)[-1].filename
        if not raised_in.startswith(WORKER) or "argument" not in str(error):
            raise error
        raise Unusable(self._wrapper(f"TypeError: {error}")) from error

    def _wrapper(self, reason: str) -> str:
        name, module = self.name.split(".")[0], sys.modules[self.module_name]
        found = describe(parameters_of(getattr(module, name)))
        needed, defaults = found["needed"], found["parameters"]
        root = Path(sys.path[0])
        return WRAPPER.format(
            reason=reason,
            file=os.path.relpath(root / "wrapper.py", self.folder),
            module=self.module_name,
            name=name,
            signature=", ".join([*needed, *(f"{k}={v!r}" for k, v in defaults.items())]),
            arguments=", ".join(f"{each}={each}" for each in (*needed, *defaults)),
        )


def _with_seed(request: Values) -> Values:
    """Return the parameters with the seeds at their places, which may be nested."""
    given: Values = request["parameters"]
    seed, further = request["seed"], request["further_seeds"]
    seeds = {name: seed_as(kind, derived_seed(seed, f".{name}")) for name, kind in further.items()}
    if request["seed_parameter"]:
        seeds[request["seed_parameter"]] = seed_as(request["seed_type"], seed)
    for dotted, value in seeds.items():
        *path, name = dotted.split(".")
        place = given
        for part in path:
            place = place.setdefault(part, {})
        place[name] = value
    return given

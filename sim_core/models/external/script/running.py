"""Functions that a script gets as text: they seed, edit and step a model. Python 3.9 runs them."""

from __future__ import annotations

import atexit
import contextlib
import copy
import functools
import gc
import importlib
import inspect
import io
import json
import linecache
import os
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
import types
from collections.abc import Iterator
from typing import Any

from quorumlab.sim_core.models.external.script.reading import summary


def restart_with(**variables: str) -> None:
    """Start again if need be: the order of a set of texts depends on PYTHONHASHSEED."""
    is_set = os.environ.get("PYTHONHASHSEED") == "0"
    os.environ.update({**variables, **os.environ, "PYTHONHASHSEED": "0"})
    if not is_set and os.path.isfile(sys.argv[0]):
        os.execv(sys.executable, [sys.executable, sys.argv[0]])


def seed_numba(for_numpy: int, for_random: int) -> None:
    """Seed the generators that compiled code uses, as `seed()` inside such code would."""
    library = importlib.import_module("numba._helperlib")
    library.rnd_seed(library.rnd_get_np_state_ptr(), for_numpy)
    library.rnd_seed(library.rnd_get_py_state_ptr(), for_random)


def seed_mesa(first: int, seed: int, before_first: Any = None) -> None:
    """Give seeds to the Mesa models that get none from the model's own code."""
    mesa, made = importlib.import_module("mesa.model"), list[None]()

    def next_seed() -> int:
        if len(made) > 1:
            return random.Random(f"{seed}:{len(made)}").getrandbits(32)
        if before_first is not None:
            before_first()
        return first

    def init(model: Any, *arguments: Any, **keywords: Any) -> None:
        made.append(None)
        scenario = keywords.get("scenario")
        if keywords.get("seed") is None and keywords.get("rng") is None:
            if scenario is None or inspect.isclass(scenario):
                keywords["rng"] = next_seed()
            elif scenario.rng is None:
                scenario.rng = next_seed()
        old_init(model, *arguments, **keywords)

    def init_scenario(scenario: Any, *, rng: Any = None, **keywords: Any) -> None:  # Mesa 4
        made.extend([None] if rng is None else [])
        old_init_scenario(scenario, rng=next_seed() if rng is None else rng, **keywords)

    def new(cls: Any, *arguments: Any, **keywords: Any) -> Any:  # before Mesa 3
        made.append(None)
        state, model = random.getstate(), old_new(cls, *arguments, **keywords)
        if keywords.get("seed") is None and random.getstate() == state:
            return old_new(cls, *arguments, **dict(keywords, seed=next_seed()))
        return model

    old_init, old_new = mesa.Model.__init__, mesa.Model.__new__
    parameters = inspect.signature(old_init).parameters
    if "rng" in parameters:
        mesa.Model.__init__ = init
    else:
        mesa.Model.__new__ = staticmethod(new)
    if "scenario" in parameters and "seed" not in parameters:
        old_init_scenario, mesa.Scenario.__init__ = mesa.Scenario.__init__, init_scenario


def default_of(function: Any, name: str) -> Any:
    """Return the default value of a parameter."""
    return (
        inspect.signature(function.__init__ if inspect.isclass(function) else function)
        .parameters[name]
        .default
    )


def work_in_a_copy(project: str) -> str:
    """Go on in a temporary copy of the project, so that editing its files changes none of yours."""
    top, project, start = (
        os.path.realpath(tempfile.mkdtemp()),
        os.path.abspath(project),
        os.getcwd(),
    )
    atexit.register(shutil.rmtree, top, ignore_errors=True)
    print("working in a temporary copy, which is removed at the end", file=sys.stderr)

    def mirror(folder: str) -> None:
        os.makedirs(top + folder, exist_ok=True)
        for entry in os.scandir(folder) if os.access(folder, os.R_OK) else ():
            is_inside = (entry.path + "/").startswith(project + "/")
            is_above = any((each + "/").startswith(entry.path + "/") for each in (project, start))
            marks = (
                os.path.join(entry.path, name)
                for name in ("pyvenv.cfg", "conda-meta", "ledger.db", "HEAD")
            )
            if entry.name == "__pycache__":
                continue
            if entry.is_symlink() and is_inside:
                target = os.readlink(entry.path)
                os.symlink(top * target.startswith(project + "/") + target, top + entry.path)
            elif is_above or (is_inside and entry.is_dir() and not any(map(os.path.exists, marks))):
                mirror(entry.path)
                os.chmod(top + entry.path, entry.stat().st_mode if is_inside else 0o700)
            elif is_inside and entry.is_file() and entry.stat().st_size < 2**29:
                shutil.copy2(entry.path, top + entry.path)
            else:
                os.symlink(entry.path, top + entry.path)

    mirror("/")
    os.chdir(top + start)
    sys.path[:] = [
        top + each if each == project or os.path.dirname(each) == project else each
        for each in sys.path
    ]
    return top


def edit(top: str, path: str, line: int, old: str, new: str) -> None:
    """Replace some lines of a file in the copy."""
    if not os.path.realpath(path).startswith(top + "/"):
        sys.exit(f"{path} leads out of the copy, so it is not edited")
    with open(path, "rb") as file:
        lines = file.read().splitlines(keepends=True)
    before, rest = b"".join(lines[: line - 1]), b"".join(lines[line - 1 :])
    was, now = (text.encode(errors="surrogateescape") for text in (old, new))
    if not rest.startswith(was):
        sys.exit(f"{path} has changed since the run: line {line} was {old!r}")
    os.chmod(path, os.stat(path).st_mode | 0o200)
    with open(path, "wb") as file:
        file.write(before + now + rest[len(was) :])


def run_as_main(path: str, notebook: str | None = None) -> Any:
    """Execute a script as `python PATH` does, or a notebook's code in its folder. Return its module."""
    module = types.ModuleType("__main__")
    module.__dict__["_this_script"], sys.modules["__main__"] = sys.modules["__main__"], module
    sys.argv[:], path = [path], os.path.abspath(path)
    sys.path.insert(0, os.path.dirname(path))
    if notebook is None:
        module.__file__ = path
    else:
        os.chdir(os.path.dirname(path))
        module.__dict__["display"] = print
        linecache.cache[path] = (0, None, notebook.splitlines(keepends=True), "")
    try:
        with open(path, "rb") as file:
            exec(compile(notebook or file.read(), path, "exec", dont_inherit=True), vars(module))
    except SystemExit as ending:
        if ending.code not in (None, 0):
            raise
    return module


def run_hydra(app: Any, overrides: list[str]) -> Any:
    """Start a Hydra application as its command line does, and return what its function returns."""
    hydra, function, returned = importlib.import_module("hydra"), app.__wrapped__, []
    inspect.unwrap(function).__module__ = "__main__"  # its configuration is beside its file
    place = {
        k: v for k, v in inspect.getclosurevars(app).nonlocals.items() if k.startswith("config_")
    }
    sys.argv[1:] = [*overrides, "hydra.mode=RUN"]
    task = functools.wraps(function)(lambda config: returned.append(function(config)))
    hydra.main(**place, version_base=str(hydra.version.getbase()))(task)()
    return returned[0]


def use_this_python() -> None:
    """Let `python` in a command be the interpreter that runs this script."""
    folder = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    for name in ("python", "python3"):
        with open(os.path.join(folder, name), "w") as file:
            file.write(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
        os.chmod(file.name, 0o700)
    os.environ["PATH"] = os.pathsep.join(
        [folder, *os.get_exec_path(), os.path.dirname(sys.executable)]
    )


def shell(command: str, **variables: str) -> str:
    """Run a command, and return what it prints."""
    done = subprocess.run(
        command, shell=True, check=True, stdout=subprocess.PIPE, env={**os.environ, **variables}
    )
    text = done.stdout.decode(errors="replace")
    print(text, file=sys.stderr)
    return text


def answers(command: str, request: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Send a program its request, and yield its answers up to the last."""
    process: Any = subprocess.Popen(
        shlex.split(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    atexit.register(process.kill)
    with contextlib.suppress(BrokenPipeError):  # it answers without reading
        os.write(process.stdin.fileno(), json.dumps(request).encode() + b"\n")
    for answer in map(json.loads, process.stdout):
        if "metrics" in answer:
            yield answer
        if answer.get("done") or "error" in answer:
            return


def flush_files() -> None:
    """Write out what the model's open files still hold."""
    for each in gc.get_objects():
        if type(each) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
            with contextlib.suppress(ValueError):  # it is closed
                each.flush()


def take_step(model: Any, *others: Any) -> Any:
    """Advance a model by one step, as its version of Mesa does."""
    for each in (*vars(model).values(), *others):
        if hasattr(type(each), "run_for") and getattr(each, "model", None) is model:
            return each.run_for(1)  # a simulator
    is_mesa = isinstance(model, importlib.import_module("mesa").Model)
    return model.run_for(1) if is_mesa and hasattr(model, "run_for") else model.step()


def collectors(model: Any) -> dict[str, Any]:
    """Return a model's DataCollectors by name."""
    held = {
        "datacollector": getattr(model, "datacollector", None),
        **getattr(model, "__dict__", {}),
    }
    for name, value in list(held.items()):
        if type(value) in (dict, list) and "collector" in name.lower():
            held.update(
                {
                    f"{name}.{k}": v
                    for k, v in (value.items() if type(value) is dict else enumerate(value))
                }
            )
    found = {
        id(v): (k, v)
        for k, v in reversed(held.items())
        if "model_vars" in getattr(v, "__dict__", ())
    }
    return dict(reversed(found.values()))


def collected(model: Any, *, whole: bool = False) -> list[Any]:
    """Return the last row of each of Mesa's tables, or their `whole` columns."""
    tables = {}
    for name, collector in collectors(model).items():
        row = {
            key: values if whole else values[-1]
            for key, values in collector.model_vars.items()
            if values
        }
        agents = {
            "": (getattr(collector, "agent_reporters", {}), last_of(collector, "_agent_records"))
        }
        for kind, rows in dict(last_of(collector, "_agenttype_records")).items():
            agents[f"{kind.__name__}."] = (collector.agenttype_reporters[kind], rows)
        for prefix, (reporters, rows) in agents.items():
            for column, key in enumerate(reporters, -len(reporters)):
                label = f"agents.{prefix}{key}" if prefix + key in row else prefix + key
                row[label] = summary([each[column] for each in rows])
        tables[name] = row
    return [*tables.values(), tables]


def last_of(collector: Any, records: str) -> Any:
    """Return the newest rows of agents. Mesa's public table would be built anew in each step."""
    return next(reversed(getattr(collector, records, {}).values()), [])


def progress(model: Any) -> dict[str, Any]:
    """Return for each collector a value that changes when it collects."""
    return {
        name: (
            sum(map(len, each.model_vars.values())),
            id(last_of(each, "_agent_records") or None),
            id(last_of(each, "_agenttype_records") or None),
        )
        for name, each in collectors(model).items()
    }


def recorded(model: Any) -> list[Any]:
    """Return the present values of the data sets that a Mesa model records."""
    tables = {}
    for name, dataset in getattr(getattr(model, "data_registry", None), "datasets", {}).items():
        data = dataset.data
        if hasattr(data, "shape"):
            data = [dict(zip(dataset._attributes, row)) for row in data.tolist()]
        tables[name] = (
            data
            if isinstance(data, dict)
            else {k: summary(row[k] for row in data) for k in (data or [{}])[0]}
        )
    return [*tables.values(), tables]


def logged(model: Any) -> dict[str, Any]:
    """Return the last value of what an AgentPy model and its agents have recorded."""
    found = {}
    for kind, logs in model._logs.items():
        for name in {name for log in logs.values() for name in log} - {"t"}:
            rows = [
                [(t, v) for t, v in zip(log["t"], log.get(name, ())) if v is not None]
                for log in logs.values()
            ]
            newest = max((each[-1][0] for each in rows if each), default=None)
            values = [each[-1][1] for each in rows if each and each[-1][0] == newest]
            if values:
                found.update(
                    {name: values[0]} if kind == model.type else {f"{kind}.{name}": summary(values)}
                )
    return found


def held_by(model: Any) -> list[Any]:
    """Return the places in which an object that has run may keep its results."""
    if callable(getattr(model, "metrics", None)):
        own = model.metrics()
        return [own, {"result": own}]
    return [*collected(model, whole=True), model]


def count_of(model: Any) -> dict[str, int]:
    """Return the number of agents, if the model has any."""
    return (
        {"agents": len(model.agents)} if hasattr(getattr(model, "agents", None), "__len__") else {}
    )


def with_attributes(holder: Any, /, **values: Any) -> Any:
    """Return a copy of an object, with other values."""
    changed = copy.copy(holder)
    for name, value in values.items():
        setattr(changed, name, value)
    return changed


def collect_last(collector: Any, model: Any) -> None:
    """Collect the state after the last step, which the model has not done itself."""
    try:
        collector.collect(model)
    except Exception as error:
        print(f"the last row stays, as the reporters raise {error!r} now", file=sys.stderr)


def agentpy_tables(result: Any) -> list[Any]:
    """Return the tables in what `run()` of an AgentPy model returns."""
    is_output = type(result).__name__ == "DataDict"
    return (
        [result.get("reporters"), *reversed(result.get("variables", {}).values())]
        if is_output
        else []
    )

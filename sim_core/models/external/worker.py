"""Run a user's model in its own interpreter. Needs only the standard library of Python 3.9+.

    python worker.py MODEL

MODEL is `FILE.py:NAME` or `MODULE:NAME` (a function, or a class whose objects have `step()`, such as a Mesa
model), a shell command with `{parameters}`, or a program that answers requests itself. Requests and answers
are JSON lines on stdin and stdout, as in docs/guides/your-own-model.md. What a model prints goes to stderr.
"""

from __future__ import annotations

import ast
import base64
import hashlib
import importlib
import importlib.util
import inspect
import json
import math
import os
import random
import resource
import select
import shlex
import shutil
import signal
import string
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from contextlib import suppress
from numbers import Real
from pathlib import Path
from typing import IO, Any

SEED_NAMES = ("rng", "seed", "random_state")
"""Parameter names for the seed, in order of preference."""
Values = dict[str, Any]
FLUSH_SECONDS = 0.2
STDLIB = str(Path(os.__file__).parent)


def main(target: str) -> None:
    """Answer requests until stdin ends."""
    child_ended, in_child = os.pipe()
    child = os.fork()
    if child != 0:
        os.close(in_child)
        watch(child, child_ended)
    responses, requests = os.fdopen(os.dup(1), "wb"), os.fdopen(os.dup(0), encoding="utf-8")
    os.dup2(2, 1)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    threading.Thread(target=flush, args=(responses,), daemon=True).start()
    model = None
    for line in requests:
        request, used = json.loads(line), cpu_seconds()
        try:
            model = model or load(target)
            results = model.execute(request) if request else [dict(model.describe(), done=True)]
            for response in results:
                if "done" in response:
                    response["cpu_seconds"] = cpu_seconds() - used
                    response["rss_mb"] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
                responses.write(json.dumps(response).encode() + b"\n")
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the result of that run
            responses.write(json.dumps({"error": format_error(error)}).encode() + b"\n")
        responses.flush()


def watch(child: int, child_ended: int) -> None:
    """Exit with the child's status, or kill the process group when stdin is closed.

    This needs a separate process, because compiled code can hold the GIL and block a thread.
    """
    os.close(1)
    closed = select.poll()
    for pipe in (0, child_ended):
        closed.register(pipe, 0)  # hang-up events only
    if 0 in dict(closed.poll()):
        os.killpg(0, signal.SIGKILL)
    status = os.waitpid(child, 0)[1]
    if os.WIFSIGNALED(status):
        with suppress(OSError):  # SIGKILL cannot be set
            signal.signal(os.WTERMSIG(status), signal.SIG_DFL)
        os.kill(os.getpid(), os.WTERMSIG(status))
    os._exit(os.WEXITSTATUS(status))


def cpu_seconds() -> float:
    """Return the CPU time of this process and its finished children."""
    return sum(os.times()[:4])


def flush(responses: IO[bytes]) -> None:
    """Flush buffered responses periodically, so that a long step does not delay them."""
    while True:
        time.sleep(FLUSH_SECONDS)
        responses.flush()


def format_error(raised: BaseException) -> str:
    """Format an exception with the traceback frames that belong to the model."""
    error = raised.__cause__ if isinstance(raised.__cause__, StopIteration) else raised
    text = f"{type(error).__name__}: {error}".rstrip(": ")
    frames = [f for f in traceback.extract_tb(error.__traceback__) if f.filename != __file__]
    own = [f for f in frames if not f.filename.startswith(("<frozen", STDLIB))]
    return "\n".join([text, *("  {}:{} in {}: {}".format(*frame) for frame in own)])


def parts_of(target: str) -> tuple[str, str] | None:
    """Split a Python target into location and name. Return None for commands and programs.

    >>> parts_of("my models/wolves.py:Wolves"), parts_of("models.wolves:Wolves"), parts_of("./wolves")
    (('my models/wolves.py', 'Wolves'), ('models.wolves', 'Wolves'), None)
    """
    location, _, name = target.rpartition(":")
    is_module = location.endswith(".py") or location.replace(".", "_").isidentifier()
    return (location, name) if is_module and name.isidentifier() else None


def load(target: str) -> PythonModel | Command | Program:
    """Return the model that a target names.

    Raises:
        ImportError: the model cannot be imported.
    """
    parts = parts_of(target)
    if parts is None:
        return Command(target) if "{" in target else Program(target)
    location, name = parts
    folder, path = Path.cwd(), Path(location).absolute()
    if location.endswith(".py"):
        folder, location = path.parent, path.stem
    sys.path[0] = str(folder)  # replaces the worker's directory
    module = importlib.import_module(location)
    if parts[0].endswith(".py") and getattr(module, "__file__", None) != str(path):
        raise ImportError(f"{path.name} has the same name as another Python module: rename it")
    factory = getattr(module, name, None)
    if not callable(factory):
        own = [n for n, v in vars(module).items() if getattr(v, "__module__", "") == location]
        raise ImportError(f"{location} has no {name}; it defines: {', '.join(own) or 'nothing'}")
    return PythonModel(factory)


class PythonModel:
    """A function, or a class whose objects have `step()`."""

    def __init__(self, factory: Any) -> None:
        self.factory = factory
        self.is_stepwise = inspect.isclass(factory)
        parameters = inspect.signature(factory).parameters
        self.has_kwargs = any(p.kind is p.VAR_KEYWORD for p in parameters.values())
        named = (inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
        self.known = {p.name: p.default for p in parameters.values() if p.kind in named}
        self.scenario = scenario_of(factory) if "scenario" in self.known else None
        if self.scenario is not None:
            self.known = dict(self.scenario._scenario_defaults, rng=None)  # noqa: SLF001
        self.has_simulator = self.known.pop("simulator", self) is not self
        self.seed_name = next((name for name in SEED_NAMES if name in self.known), None)
        self.known.pop(self.seed_name or "", None)

    def describe(self) -> Values:
        """Return the model's parameters, capabilities and code hash."""
        empty = inspect.Parameter.empty
        return {
            "parameters": {k: v for k, v in self.known.items() if v is not empty and is_plain(v)},
            "needed": [name for name, default in self.known.items() if default is empty],
            "others": "any"
            if self.has_kwargs
            else [k for k, v in self.known.items() if v is not empty and not is_plain(v)],
            "is_stepwise": self.is_stepwise,
            "seed": self.seed_name,
            "checkpoints": hasattr(self.factory, "save") and hasattr(self.factory, "load"),
            **code_of_modules(),
        }

    def execute(self, request: Values) -> Iterator[Values]:
        """Yield per-step metrics, checkpoints if the model supports them, and the final metrics."""
        seed = request["seed"]
        random.seed(seed)
        if "numpy" in sys.modules:
            sys.modules["numpy"].random.seed(seed)
        arguments = dict(request["parameters"])
        if self.seed_name is not None:
            arguments[self.seed_name] = seed
        if self.scenario is not None:
            arguments = {"scenario": self.scenario(**arguments)}
        if self.has_simulator:
            from mesa.experimental.devs import ABMSimulator

            arguments["simulator"] = ABMSimulator()
        model = self.factory(**arguments)
        if not self.is_stepwise:
            yield {"done": True, "metrics": numbers(model)}
            return
        first, metrics = 0, {}
        if request["resume"] is not None:
            first = request["resume"]["step"]
            model.load(base64.b64decode(request["resume"]["state"]))
            metrics = metrics_of(model)
        for step in range(first + 1, request["steps"] + 1):
            if getattr(model, "running", True):
                model.step()
                metrics = metrics_of(model)
            yield {"step": step, "metrics": metrics}
            every = request["checkpoint_every"]
            if every and (step % every == 0 or step == request["steps"]):
                yield {"step": step, "checkpoint": base64.b64encode(model.save()).decode("ascii")}
        yield {"done": True, "metrics": metrics}


def scenario_of(factory: Any) -> Any:
    """Return the Mesa scenario class that defines a model's parameters, or None."""
    candidates = vars(sys.modules[factory.__module__]).values()
    return next((found for found in candidates if getattr(found, "_scenario_defaults", None)), None)


def metrics_of(model: Any) -> Values:
    """Return the result of `metrics()`, or the latest values of Mesa's DataCollector."""
    if hasattr(model, "metrics"):
        return numbers(model.metrics())
    collected = getattr(getattr(model, "datacollector", None), "model_vars", {})
    newest = {name: values[-1] for name, values in collected.items() if values}
    if hasattr(model, "agents") and not any(number_of(v) is not None for v in newest.values()):
        newest = {"agents": len(model.agents)}
    return numbers(newest)


def number_of(value: Any) -> float | None:
    """Convert a Python, NumPy or PyTorch scalar to float. Return None for anything else."""
    if getattr(value, "shape", None) == ():
        value = value.item()
    return float(value) if isinstance(value, Real) else None


def numbers(values: Any) -> Values:
    """Return the numeric metrics, with None for non-finite values.

    Raises:
        TypeError: no value is a number.
    """
    if number_of(values) is not None:
        values = {"result": values}
    named = values.items() if hasattr(values, "items") else ()
    pairs = ((str(name), number_of(value)) for name, value in named)
    metrics = {name: value for name, value in pairs if value is not None}
    if not metrics:
        message = "expected a dict of numbers, such as {{'sheep': 120}}, not {!r:.100}"
        raise TypeError(message.format(values))
    return {name: value if math.isfinite(value) else None for name, value in metrics.items()}


class Command:
    """A shell command with the names of parameters in braces, which prints one JSON object."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.needed = {name for _, name, _, _ in string.Formatter().parse(text) if name} - {"seed"}

    def describe(self) -> Values:
        """Return the command's parameters and code hash."""
        return {"needed": sorted(self.needed), **code_of_command(self.text)}

    def execute(self, request: Values) -> Iterator[Values]:
        """Run the command and yield its metrics.

        Raises:
            ValueError: the command failed or did not print a JSON object.
        """
        values = dict(request["parameters"], seed=request["seed"])
        texts = {k: v if isinstance(v, str) else json.dumps(v) for k, v in values.items()}
        command = self.text.format(**{name: shlex.quote(text) for name, text in texts.items()})
        shell = ["/bin/sh", "-c", command]
        done = subprocess.run(shell, stdout=subprocess.PIPE, encoding="utf-8", check=False)  # noqa: S603
        if done.returncode != 0:
            raise ValueError(f"exit code {done.returncode} from {command}")
        yield {"done": True, "metrics": numbers(parsed(done.stdout))}


class Program:
    """A program that implements the JSON lines protocol."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.process: subprocess.Popen[bytes] | None = None

    def describe(self) -> Values:
        """Return the program's capabilities and code hash."""
        return {"others": "any", "is_stepwise": True, **code_of_command(self.text)}

    def execute(self, request: Values) -> Iterator[Values]:
        """Yield the program's responses. Its process is reused if it stays alive.

        Raises:
            ValueError: the program exited early or sent an invalid response.
        """
        line, process = b"", self.process
        try:
            for process in (self.process, None):  # it may have ended after its last answer
                if process is None:
                    pipe = subprocess.PIPE
                    process = subprocess.Popen(shlex.split(self.text), stdin=pipe, stdout=pipe)  # noqa: S603
                self.process = process
                assert process.stdin is not None
                assert process.stdout is not None
                with suppress(BrokenPipeError):
                    process.stdin.write(json.dumps(request).encode() + b"\n")
                    process.stdin.flush()
                for line in process.stdout:
                    response = parsed(line.decode())
                    if response.keys().isdisjoint(("metrics", "checkpoint", "error")):
                        raise ValueError(
                            f'expected an answer such as {{"done": true, "metrics": {{...}}}}, not {response}. For a '
                            "command that only prints metrics, write parameters in braces: {seed}"
                        )
                    if "metrics" in response:
                        response["metrics"] = numbers(response["metrics"])
                    yield response
                    if "done" in response or "error" in response:
                        return
                if line:
                    break
            raise ValueError("the program ended without an answer")
        except ValueError:
            assert process is not None
            process.kill()
            self.process = None
            raise


def parsed(text: str) -> Values:
    """Parse the text, or its last line, as a JSON object.

    Raises:
        ValueError: neither is a JSON object.
    """
    for part in (text, text.strip().rpartition("\n")[2]):
        try:
            found = json.loads(part)
        except ValueError:
            continue
        if isinstance(found, dict):
            return found
    raise ValueError(f"expected a JSON object, got {text!r:.200}")


def is_plain(value: Any) -> bool:
    """Return whether a value can be written as JSON."""
    try:
        json.dumps(value, allow_nan=False)
    except (TypeError, ValueError):
        return False
    return True


def code_of_modules() -> Values:
    """Return a hash of the model's modules and library versions, and the modules' files.

    Comments and formatting are ignored. Imports inside functions are included.
    """
    versions, files = {"python": "{}.{}".format(*sys.version_info)}, {}
    pending = [(name, getattr(module, "__file__", None)) for name, module in sys.modules.items()]
    while pending:
        name, file = pending.pop()
        if file is None or file == __file__ or name in versions:
            continue
        if is_own_file(file):
            files[file] = Path(file).stat().st_mtime_ns
            versions[name] = digest(Path(file).read_bytes().hex())
            if file.endswith(".py"):
                tree = ast.parse(Path(file).read_bytes())
                versions[name] = ast.dump(tree)
                pending += imported_by(tree, name, is_package=Path(file).name == "__init__.py")
        elif not file.startswith(STDLIB) or "-packages" in file:
            top = name.partition(".")[0]
            version = getattr(sys.modules.get(top), "__dict__", {}).get("__version__")
            if isinstance(version, str):
                versions[top] = version
            else:
                versions[name] = digest(Path(file).read_bytes().hex())
    return {"code": digest(versions), "files": files}


def imported_by(tree: ast.AST, name: str, is_package: bool) -> Iterator[tuple[str, str | None]]:  # noqa: FBT001
    """Yield the name and file of each module that a module imports, including lazy imports."""
    package = name if is_package else name.rpartition(".")[0]
    for node in ast.walk(tree):
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            parent = package.rsplit(".", node.level - 1)[0] if node.level else ""
            parent = ".".join(part for part in (parent, node.module) if part)
            names = [parent, *(f"{parent}.{alias.name}" for alias in node.names)]
        for each in names:
            with suppress(ImportError, ValueError, AttributeError):  # not a module
                top = importlib.util.find_spec(each.partition(".")[0])
                is_own = top is not None and top.has_location and is_own_file(str(top.origin))
                spec = importlib.util.find_spec(each) if is_own else top  # imports parents
                if spec is not None and spec.has_location:
                    yield spec.name, spec.origin


def is_own_file(file: str) -> bool:
    """Return whether a file belongs to the model, not to Python or a library."""
    is_library = any(part in file for part in ("site-packages", "dist-packages"))
    return not is_library and not file.startswith(STDLIB)


def code_of_command(text: str) -> Values:
    """Return a hash of a command and the files it mentions, and those files."""
    argv = shlex.split(text)
    paths = [path for path in (shutil.which(argv[0]), *argv) if path and Path(path).is_file()]
    files = {path: Path(path).stat().st_mtime_ns for path in paths}
    parts = [text, *(digest(Path(path).read_bytes().hex()) for path in files)]
    return {"code": digest(parts), "files": files}


def digest(value: Any) -> str:
    """Return the SHA-256 of a value."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


if __name__ == "__main__":
    main(sys.argv[1])

"""Execute the steps of a case in a new project, each in a fork of this process.

Imports take longer than a small experiment. So each fork reports the modules of quorumlab that it
has needed, and this process imports them for the later forks.
"""

import atexit
import gc
import os
import runpy
import shlex
import shutil
import sys
import tempfile
import traceback
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from importlib.metadata import entry_points
from pathlib import Path

from tests.support.recording.lines import lines_of, lines_of_file, normalised

QUICK = (
    "orchestrator=none",
    "tracking=off",
    "executor=inline",
    "output.plots=false",
    "output.tables=false",
    "monitoring.enabled=false",
)
"""Added to each command that starts an experiment, unless it sets the key. Python has `*QUICK`."""
VIEWS = ("answer", "warnings", "runs", "steps", "points", "means", "to_frame()", "effects")
"""What is read of the `Results` of each experiment, besides the case's `show`."""
LIBRARIES = ("alembic.command", "pyarrow.parquet", "pyarrow.dataset", "scipy.stats")
VARIABLES = {
    "COLUMNS": "200",
    "OPENBLAS_NUM_THREADS": "1",
    "PATH": os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()]),
}


class Recorder:
    def __init__(self):
        for name in [name for name in os.environ if name.startswith(("QUORUMLAB_", "VIRTUAL_"))]:
            del os.environ[name]
        os.environ.update(VARIABLES)
        self.installation = Path(import_module("quorumlab").__file__).parent
        self._main = entry_points(group="console_scripts")["quorumlab"].load()
        self._needed = list(LIBRARIES)

    def record(self, case):
        """Return the lines of a case, and a message for each step with an unexpected exit code."""
        lines, failures = [], []
        with _temporary_folder() as folder:
            project = folder / "project"
            _write(project, case.get("files", {}))
            given = set(project.rglob("*"))
            for step in [*case["steps"], {"read": case.get("show", [])}]:
                step = {"command": step} if isinstance(step, str) else step
                _write(project, step.get("write", {}))
                heading, action = self._action(step)
                code, printed = self._in_fork(action, project)
                lines += [f"## {heading}", *printed, f"exit code {code}"]
                if code != step.get("exit", 0):
                    failures.append(f"exit code {code} of {heading}: {printed[-3:]}")
            for file in _written_files(project, given):
                lines += [f"## {file.relative_to(project)}", *lines_of_file(file)]
        places = {folder: "FOLDER", self.installation: "QUORUMLAB", sys.prefix: "PYTHON"}
        return [normalised(line, places) for line in lines], failures

    def _action(self, step):
        if "command" in step:
            return f"quorumlab {step['command']}", partial(self._command, step["command"])
        if "script" in step:
            return "script", partial(_script, _with_quick(step["script"]))
        if "cells" in step:
            return "cells", partial(_cells, [_with_quick(cell) for cell in step["cells"]])
        return "results", partial(_read, step["read"])

    def _command(self, line):
        words = shlex.split(line)
        if words[0] in ("run", "optimise", "calibrate"):
            keys = {word.partition("=")[0] for word in words}
            words += [word for word in QUICK if word.partition("=")[0] not in keys]
        sys.argv = ["quorumlab", *words]
        self._main()

    def _in_fork(self, action, project):
        """Return the exit code of an action, and the lines of its stdout and then its stderr."""
        for name in self._needed:
            import_module(name)
        gc.freeze()
        out, err, modules = (project.with_name(name) for name in ("out", "err", "modules"))
        modules.write_text("")  # a fork that is killed reports none
        sys.stdout.flush()
        if not (pid := os.fork()):
            code = 1
            try:
                os.chdir(project)
                for number, path in enumerate((Path(os.devnull), out, err)):
                    with path.open("w+") as stream:
                        os.dup2(stream.fileno(), number)
                code = _exit_code_of(action)
                modules.write_text(" ".join(_harmless_modules()))
            finally:
                os._exit(code)
        code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        self._needed = modules.read_text().split()
        errors = [f"stderr: {line}" for line in err.read_text().splitlines()]
        return code, out.read_text().splitlines() + errors


@contextmanager
def _temporary_folder():
    """Unlike a `TemporaryDirectory`, this folder outlives the exit handlers of a fork."""
    folder = Path(tempfile.mkdtemp()).resolve()
    try:
        yield folder
    finally:
        shutil.rmtree(folder)


def _exit_code_of(action):
    try:
        action()
    except SystemExit as leaving:
        return leaving.code or 0
    except Exception:  # noqa: BLE001 - as the interpreter does
        traceback.print_exc()
        return 1
    finally:
        atexit._run_exitfuncs()
        sys.stdout.flush()
        sys.stderr.flush()
    return 0


def _harmless_modules():
    """Return quorumlab's imported modules, unless they may import a service's library."""
    if {"mlflow", "prefect", "ray"} & sys.modules.keys():  # they read their settings on import
        return []
    return [name for name in sys.modules if name.startswith("quorumlab.")]


def _write(project, files):
    project.mkdir(exist_ok=True)
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text, "utf-8")


def _written_files(project, given):
    for file in sorted(set(project.rglob("*")) - given):
        parts = file.relative_to(project).parts
        is_public = parts[0] != "workspace" or parts[1:2] == ("experiments",)
        if file.is_file() and is_public and "__pycache__" not in parts:
            yield file


def _with_quick(code):
    return code.replace("*QUICK", ", ".join(map(repr, QUICK)))


def _script(code):
    file = Path("script.py").absolute()
    file.write_text(code, "utf-8")
    sys.path[0] = str(file.parent)
    sys.argv = [str(file)]
    runpy.run_path(str(file), run_name="__main__")


def _cells(cells):
    from IPython.core.interactiveshell import InteractiveShell
    from traitlets.config import Config

    sys.path[0] = str(Path.cwd())
    config = Config(HistoryManager={"enabled": False})
    shell = InteractiveShell.instance(config=config, ipython_dir=str(Path.cwd().parent))
    for cell in cells:
        shell.run_cell(cell, store_history=True).raise_error()


def _read(views):
    """Print the views of each experiment's `Results`. A view is the code after `results.`."""
    import quorumlab

    if not Path("workspace/experiments").exists():
        return
    for name in sorted(quorumlab.experiments()["name"]):
        results = quorumlab.load(name)
        for view in (*VIEWS, *views):
            print(f"## load({name!r}).{view}")
            try:
                print(*lines_of(eval(f"results.{view}", {"results": results})), sep="\n")
            except quorumlab.QuorumlabError as error:
                print(f"{type(error).__name__}: {error}")

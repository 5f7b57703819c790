"""macOS, imitated by removing what it lacks, and output that is not UTF-8. `tests/windows` has the rest.

This file also runs on the real systems, so it imports nothing from the other tests.
"""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

WITHOUT_LINUX = """
import gc, importlib, os, sys

gc.set_threshold(100_000, 20, 20)  # imports take less time

def remove(module, names):
    module = importlib.import_module(module)
    for name in names.split():
        vars(module).pop(name, None)
        if name in getattr(module, "__all__", ()):
            module.__all__.remove(name)

def hide_kernel_files(event, arguments):
    is_read = event in ("open", "os.listdir", "os.scandir")
    if is_read and str(arguments[0]).startswith(("/proc/", "/sys/")):
        frame = sys._getframe(1)
        while frame and frame.f_globals["__name__"].partition(".")[0] in sys.stdlib_module_names:
            frame = frame.f_back
        knows_each_system = not frame or frame.f_globals["__name__"].startswith(("psutil", "ray"))
        if not knows_each_system:
            raise FileNotFoundError(2, "No such file or directory", arguments[0])

sys.addaudithook(hide_kernel_files)
remove("os", "sched_getaffinity sched_setaffinity memfd_create eventfd pidfd_open pipe2 fdatasync")
remove("os", "posix_fadvise posix_fallocate waitid getxattr setxattr listxattr O_TMPFILE O_PATH")
remove("select", "epoll")
remove("signal", "SIGRTMIN SIGRTMAX SIGPWR pidfd_send_signal sigtimedwait sigwaitinfo")
"""
MACOS = f"""{WITHOUT_LINUX}
import resource
remove("resource", "prlimit RUSAGE_THREAD")
remove("fcntl", "F_SETPIPE_SZ F_GETPIPE_SZ")
resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
"""
QUORUMLAB = ("-m", "quorumlab.flows.cli.main")
ALONE = ("orchestrator=none", "tracking=off", "output.plots=false")
Python = Callable[..., subprocess.CompletedProcess[str]]


def options_after(startup: str, folder: Path, **variables: str) -> dict:
    """Return how to start Python in a folder. On Linux, `startup` comes first, also in children."""
    (site := folder / "site").mkdir()
    (site / "sitecustomize.py").write_text(startup if sys.platform == "linux" else "")
    (project := folder / "project").mkdir()
    variables |= {"PYTHONPATH": str(site), "QUORUMLAB_WORKSPACE": str(project / "workspace")}
    return {"cwd": project, "env": os.environ | variables, "encoding": "utf-8", "errors": "replace"}


def python_with(options: dict) -> Python:
    def python(*argv: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-P", *argv]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, **options)

    return python


def options_of_macos(folder: Path) -> dict:
    """As on a Mac, the temporary folder has a long path and is behind a link."""
    if sys.platform == "win32":
        pytest.skip("needs Linux or macOS")
    (folder / "private").mkdir()
    (temporary := folder / "var").symlink_to("private")
    return options_after(MACOS, folder, TMPDIR=str(temporary))


@pytest.fixture
def macos(tmp_path: Path) -> Python:
    return python_with(options_of_macos(tmp_path))


@pytest.fixture
def windows(tmp_path: Path) -> Python:
    """As on Windows, redirected output is not UTF-8."""
    return python_with(options_after("", tmp_path, PYTHONIOENCODING="cp1252"))


def runs_of(project: Path) -> list[dict]:
    (summary,) = project.glob("workspace/experiments/*/summary.json")
    return json.loads(summary.read_bytes())["runs"]


def test_macos_runs_a_sweep_of_a_users_model(macos: Python, tmp_path: Path) -> None:
    (tmp_path / "project" / "model.py").write_text(
        "import os\n"
        "def f(x=1, seed=None):\n"
        "    return {'square': x * x, 'affinity': hasattr(os, 'sched_getaffinity')}\n"
    )
    sweep = ("-m", "--model", "model.py:f", "parameters.x=2,3", "experiment.replicates=1")
    done = macos(*QUORUMLAB, "run", *sweep, "limits.memory_mb=4000", *ALONE)
    assert done.returncode == 0, done.stderr
    metrics = [run["metrics"] for run in runs_of(tmp_path / "project")]
    assert [(each["square"], each["affinity"]) for each in metrics] == [(4, 0), (9, 0)]


WALKERS = """
import os, mesa
IMPORTER, MADE = os.getpid(), []

class Walkers(mesa.Model):
    def __init__(self, size=1, seed=None):
        super().__init__(rng=seed)
        MADE.append(self)
        self.size, self.place = size, 0
        self.datacollector = mesa.DataCollector({"place": "place", "made": lambda _: len(MADE)})
        print("new" if os.getpid() == IMPORTER else "fork")

    def step(self):
        self.place += self.size * self.random.randrange(100)
        self.datacollector.collect(self)
"""
SWEEPS = """
import json, os, sys, quorumlab
for folder, *keys in map(json.loads, sys.stdin):
    os.chdir(folder)
    keys += "model=external", "executor=inline", "check_seed=false"
    found = quorumlab.run(*keys, quiet=True, raise_on_failure=False)
    starts = [found.files(run)["printed.txt"].read_text().strip() for run in found.runs.run_id]
    print(found.runs.assign(start=starts).to_json(orient="records"), flush=True)
"""


@pytest.fixture(scope="module")
def driver(tmp_path_factory):
    """Yield one program on macOS for several sweeps."""
    options = options_of_macos(tmp_path_factory.mktemp("macos"))
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-P", "-c", SWEEPS], **pipes, **options) as process:
        yield process
    assert process.returncode == 0


@pytest.fixture
def sweep_of(driver, tmp_path):
    (project := tmp_path / "project").mkdir()

    def sweep(*keys):
        request = [str(project), *keys, *ALONE, "output.tables=false", "validation=off"]
        print(json.dumps(request), file=driver.stdin, flush=True)
        return json.loads(driver.stdout.readline())

    return sweep


def test_macos_imports_a_mesa_model_again_for_each_run(sweep_of, tmp_path):
    (tmp_path / "project/model.py").write_text(WALKERS)
    keys = "parameters.size=1,2", "experiment.seeds=[5,6]", "simulation.steps=8"
    runs = sweep_of("program=model.py:Walkers", *keys)
    walks = [sum(map(random.Random(seed).randrange, [100] * 8)) for seed in (5, 6)]
    expected = [(size * walk, 1, "new") for size in (1, 2) for walk in walks]
    assert [(run["place"], run["made"], run["start"]) for run in runs] == expected


@pytest.mark.nightly
def test_macos_runs_a_model_whose_import_locks_a_file(sweep_of, tmp_path):
    (tmp_path / "project/model.py").write_text(
        f"import fcntl\nLOCK = open({str(tmp_path / 'lock')!r}, 'w')\n"
        "fcntl.flock(LOCK, fcntl.LOCK_EX | fcntl.LOCK_NB)\n"
        "def f(seed=0): return print('locked') or {'y': seed}\n"
    )
    runs = sweep_of("program=model.py:f", "experiment.seeds=[1,2]")
    assert [run["y"] for run in runs] == [1, 2]


@pytest.mark.nightly
def test_macos_runs_the_built_in_model(macos: Python, tmp_path: Path) -> None:
    tiny = ("simulation.nodes=8", "simulation.steps=10", "experiment.replicates=1")
    done = macos(*QUORUMLAB, "run", *tiny, *ALONE)
    assert done.returncode == 0, done.stderr
    assert [run["state"] for run in runs_of(tmp_path / "project")] == ["finished"]


@pytest.mark.nightly_except("--help-compare")
@pytest.mark.parametrize(
    ("argv", "expected"),
    [("--help", "compare"), ("--version", "quorumlab"), ("run --help", "--multirun")],
)
def test_windows_shows_help_and_version(windows: Python, argv: str, expected: str) -> None:
    done = windows(*QUORUMLAB, *argv.split())
    assert (done.returncode, done.stderr) == (0, "")
    assert expected in done.stdout


@pytest.mark.nightly
def test_windows_compares_a_file_and_replaces_its_reports(windows: Python, tmp_path: Path) -> None:
    project = tmp_path / "project"
    rows = ["kind,β", "a,1", "a,2", "a,1", "b,8", "b,9", "b,8"]
    (project / "results.csv").write_bytes("\r\n".join(rows).encode())
    reports = [project / f"report.{kind}" for kind in ("json", "csv", "html")]
    for report in reports:
        report.write_text("old")
    options = [f"--{report.suffix[1:]}={report.name}" for report in reports]
    done = windows(*QUORUMLAB, "compare", "results.csv", *options)
    assert done.returncode == 0, done.stderr
    (found,) = json.loads(reports[0].read_bytes())["comparisons"]
    assert (found["metric"], found["verdict"]) == ("β", "higher")
    assert all("β" in report.read_text("utf-8") for report in reports[1:])


@pytest.mark.nightly
def test_script_survives_an_encoding_without_bars(windows, tmp_path):
    (tmp_path / "project/m.py").write_text("def f(a=1, seed=0): return {'\\u03b2': a}")
    keys = ["model=external", "program=m.py:f", "parameters.a=1,2,3", "executor=inline", *ALONE]
    done = windows("-c", f"import quorumlab; quorumlab.run(*{keys}, 'validation=off')")
    assert (done.returncode, "########" in done.stdout) == (0, True), done.stderr

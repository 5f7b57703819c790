"""A project whose model records when it ran and which variables it had."""

from __future__ import annotations

import json
import subprocess
from contextlib import suppress
from itertools import accumulate
from pathlib import Path
from typing import Any

from tests.support.commands.program import Program

QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "validation=off")
AT_ONCE = "executor.min_nodes=1"
"""An experiment that is alone would otherwise join the Ray of `up` only after half a minute."""
MODEL = """
import os, time
import helper

def f(seed, seconds=0.0):
    began = time.time()
    time.sleep(seconds)
    lengths = {name: len(os.environ.get(name, "")) for name in ("OF_COMMAND", "OF_SERVICE")}
    return {"began": began, "ended": time.time(), "code": helper.CODE, "x": seed % 997, **lengths}
"""


class TimedProject(Program):
    """Its experiment has the name of its folder, and its workspace may be shared."""

    def __init__(self, folder: Path, workspace: Path, code: int = 0, **variables: str) -> None:
        super().__init__(folder, variables)
        self._workspace = workspace
        folder.mkdir()
        (folder / "model.py").write_text(f"{MODEL}\nNAME = {folder.name!r}\n")
        (folder / "helper.py").write_text(f"CODE = {code}\n")

    @property
    def workspace(self) -> Path:
        return self._workspace

    def sweep(
        self, n_runs: int, seconds: float, *more: str, joins_at_once: bool = True
    ) -> subprocess.Popen[str]:
        """Start the experiment."""
        if joins_at_once and not any(word.startswith("executor=") for word in more):
            more = (*more, AT_ONCE)
        size = f"experiment.replicates={n_runs}", f"parameters.seconds={seconds}"
        name = f"experiment.name={self.folder.name}"
        return self.start("run", "--model", "model.py:f", name, *size, *QUICK, *more)

    def await_results(self, process: subprocess.Popen[str], n_more: int) -> None:
        """Wait until the workspace has so many more finished runs."""
        finished = "SELECT 1 FROM run WHERE state = 'finished'"
        n_runs = len(self.query(finished)) + n_more
        self.wait_for(process, lambda: len(self.query(finished)) >= n_runs)

    def results(self, process: subprocess.Popen[str], said: str = "") -> list[dict[str, Any]]:
        """Wait for the command, which must succeed and print a text. Return the metrics of its runs."""
        output = " ".join(" ".join(process.communicate(timeout=600)).split())
        assert process.returncode == 0, output
        assert said in output, output
        summary = self.workspace / "experiments" / self.folder.name / "summary.json"
        return [run["metrics"] for run in json.loads(summary.read_text())["runs"]]


def most_at_once(runs: list[dict[str, Any]]) -> int:
    """Return the largest number of runs that overlapped."""
    events = sorted(event for run in runs for event in ((run["began"], 1), (run["ended"], -1)))
    return max(accumulate(change for _, change in events))


def files_with(text: str, *folders: Path) -> list[Path]:
    """Return the files that contain a text."""
    files = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
    assert files
    found = []
    for path in files:
        with suppress(FileNotFoundError):  # a worker that ends removes its private copy
            if text.encode() in path.read_bytes():
                found.append(path)
    return found


def install_plugin(site: Path, code: int) -> None:
    """Install the model `probe`, which runs in the worker itself and measures its surroundings."""
    walk = (Path(__file__).parent / "random_walk.py").read_text()
    found = "len(os.getenv('OF_COMMAND', '')) + 100 * len(os.getenv('OF_SERVICE', ''))"
    at_import = f"import os\nFOUND = {code} + {found} + 0.5 * os.path.exists('helper.py')\n"
    (about := site / "probe-1.dist-info").mkdir(parents=True)
    (about / "METADATA").write_text("Name: probe\nVersion: 1\n")
    (about / "entry_points.txt").write_text("[quorumlab.models]\nprobe = probe:MODEL\n")
    walk = walk.replace("random_walk", "probe").replace('return "1"', f'return "{code}"')
    (site / "probe.py").write_text(walk.replace("float(position)", "FOUND") + at_import)

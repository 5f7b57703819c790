"""Run a model with quorumlab's command line, and read what a user can read afterwards."""

import errno
import json
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import chdir, closing, suppress
from functools import cache
from importlib.metadata import entry_points
from itertools import count
from pathlib import Path
from unittest.mock import patch

import quorumlab
from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.system.machine import fault_points
from tests.support.commands.inline import QUICK, Done, call
from tests.support.faults.fault_points import VARIABLE
from tests.support.model_oracle.sources import SAW, model_argument

NAME = "oracle"
ISOLATION = "ORACLE_ISOLATION"
SEARCHED = (Path(__file__).parents[1] / "faults/startup", Path(quorumlab.__file__).parents[1])
PLUGINS_OF = cache(entry_points)
"""Each command would work these out again."""
PATH = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])
"""`python` in a command is the one that runs the model by hand, not the machine's."""


class Commands:
    """The commands for one case. Each is written to `commands.txt` with what it printed."""

    def __init__(self, case, folder):
        self.case, self.project = case, folder / "tree" / "project"
        self.workspace = (self.project if case.has_workspace_inside else folder) / "workspace"
        self._log = folder / "commands.txt"

    def run(self, replicates=None):
        """Return the arguments that run the experiment."""
        case = self.case
        settings = QUICK | {
            "workspace": os.path.relpath(self.workspace, self.project),
            "experiment.name": NAME,
            "experiment.seed": case.experiment_seed,
            "experiment.replicates": replicates or case.replicates,
            "check_seed": str(case.checks_seed).lower(),
            "isolation": os.environ.get(ISOLATION),
            "executor": case.executor,
            "executor.num_cpus": 2 if case.executor == "processes" else None,
            "simulation.steps": case.steps_setting,
            "checkpoint.every": case.checkpoint_every,
            "stop_when": "done" if (case.ending, case.length) == ("done", "stated") else None,
            # The trial cannot tell, because it stops before the program.
            "collect.again": "true" if case.collects == "first" and case.starts_a_program else None,
            **(case.holder.overrides if case.holder else {}),
        }
        overrides = [f"{key}={value}" for key, value in settings.items() if value is not None]
        return ["run", "--model", model_argument(case), *overrides]

    def resume(self):
        return ["resume", NAME, "--workspace", str(self.workspace)]

    def replay(self, run_id):
        return ["replay", run_id, "--workspace", str(self.workspace)]

    def call(self, arguments):
        """Run a command in this process."""
        with (
            chdir(self.project),
            patch.dict(os.environ, PATH=PATH),
            patch.object(registry, "entry_points", PLUGINS_OF),
        ):
            return self._logged(arguments, call(*arguments, columns=400))

    def interrupt(self, arguments):
        """Run a command with the case's interruption. Return its end, and whether that came."""
        if self.case.story == "kill":
            return self._kill(arguments)
        point, wanted, _ = self.case.interruption
        calls = count(1)

        def act(reached):
            if reached == point and next(calls) == wanted:
                if self.case.story == "Ctrl-C":
                    raise KeyboardInterrupt
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

        fault_points.actions.append(act)
        try:
            return self.call(arguments), next(calls) > wanted
        finally:
            fault_points.actions.remove(act)

    def runs(self):
        """Return the runs in the summary, by replicate."""
        summary = self.workspace / "experiments" / NAME / "summary.json"
        runs = json.loads(summary.read_text())["runs"] if summary.exists() else ()
        return {run["replicate"]: run for run in runs}

    def outputs(self, replicate):
        """Return the folder with the files that a run has written."""
        return self.workspace / "experiments" / NAME / "files" / "base" / str(replicate)

    def seen(self, run):
        """Return what a run said that it saw, as far as the workspace has kept it."""
        start = run["run_id"][:12]
        texts = [
            file.read_bytes() for file in self.workspace.glob(f"run_files/{start}*/printed.txt")
        ]
        for small in self.workspace.glob("run_files/small.db"):
            with closing(sqlite3.connect(small)) as database:
                query = "SELECT content FROM file WHERE folder LIKE ? AND name = 'printed.txt'"
                texts += [text for (text,) in database.execute(query, [f"{start}%"])]
        lines = (line for text in texts for line in text.decode(errors="replace").splitlines())
        return {line for line in lines if line.startswith(SAW)}

    def _kill(self, arguments):
        point, wanted, _ = self.case.interruption
        variables = {
            VARIABLE: f"{point}:{wanted}:kill",
            "PATH": PATH,
            "PYTHONPATH": os.pathsep.join(map(str, SEARCHED)),
        }
        with tempfile.TemporaryFile("w+") as printed:  # an orphan would keep a pipe open
            process = subprocess.Popen(
                [sys.executable, "-m", "quorumlab.flows.cli.main", *arguments],
                cwd=self.project,
                env=os.environ | variables,
                stdin=subprocess.DEVNULL,
                stdout=printed,
                stderr=printed,
                start_new_session=True,
            )
            try:
                process.wait(120)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                code = process.wait()
            printed.seek(0)
            return self._logged(arguments, Done(code, "", printed.read())), code == -signal.SIGKILL

    def _logged(self, arguments, done):
        with self._log.open("a") as log:
            log.write(f"$ quorumlab {' '.join(arguments)}\n{done.out}{done.err}[{done.code}]\n\n")
        return done

"""Run the script of a stored run as a reader would: in an interpreter without quorumlab."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.commands.inline import call
from tests.support.services.refusing_proxy import proxy_variables

MEASURED = {"steps_per_minute", "peak_rss_mb", "cpu_seconds", "wall_seconds"}


def stored_numbers(run):
    """Return the model's own metrics of a run in `summary.json`."""
    return {k: v for k, v in run["metrics"].items() if k not in MEASURED and v is not None}


def numbers_of_script(run, python=sys.executable):
    """Return what the script of a run prints last, if it is started in the working folder."""
    printed = call("replay", run["run_id"], "--script", columns=40)
    assert printed.code == 0, printed.err
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "quorumlab.py").write_text("raise ImportError('quorumlab is not installed')")
        Path(folder, "repeat.py").write_text(printed.out)
        path = os.pathsep.join([str(Path(python).parent), os.defpath])
        done = subprocess.run(
            [python, Path(folder, "repeat.py")],
            env={"PATH": path, "PYTHONPATH": folder} | proxy_variables(),
            capture_output=True,
            text=True,
            check=False,
        )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.splitlines()[-1])

"""An experiment in the background outlives its terminal."""

import os
import subprocess
import sys

import pytest

from tests.support.commands.program import COMMAND, PATIENCE_SECONDS, Program, kill_everything

SETTINGS = ["experiment.replicates=4", "output.plots=false"]
RUN = [str(COMMAND), "run", "--model", "m.py:f", *SETTINGS]
SCRIPT = f"import quorumlab; quorumlab.run(*{SETTINGS}, model='m.py:f'); print('done')"
COMMANDS = {
    "prefect": RUN,
    "ray": [*RUN, "orchestrator=none", "tracking=off", "executor=ray_local"],
    "script": [sys.executable, "-c", SCRIPT],
}


@pytest.mark.parametrize("way", COMMANDS)
def test_experiment_finishes_after_its_terminal_has_closed(tmp_path, way):
    (tmp_path / "m.py").write_text("def f(seed):\n    return {'y': seed % 7}\n")
    ours, theirs = os.openpty()
    variables = os.environ | {"TERM": "xterm", "PREFECT_HOME": str(tmp_path / ".prefect")}
    process = subprocess.Popen(
        COMMANDS[way], cwd=tmp_path, env=variables, stdin=theirs, stdout=theirs, stderr=theirs
    )
    try:
        os.close(theirs)
        os.read(ours, 1)
        os.close(ours)
        assert process.wait(PATIENCE_SECONDS) == 0
    finally:
        kill_everything(process)
    assert Program(tmp_path).summary()["state"] == "finished"

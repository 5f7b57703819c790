"""A program that answers in JSON: each run gets its own answer, whatever the one before it printed."""

import json
from pathlib import Path

import pytest

from tests.support.commands.inline import own_environment
from tests.support.commands.projects import command, results, write


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / ".state"))
    with own_environment():
        yield


PROGRAM = """
import json, sys
def say(*lines):
    print("\\n".join(map(json.dumps, lines)), flush=True)
for line in sys.stdin:
    x = json.loads(line)["parameters"]["x"]
    done = {"done": True, "metrics": {"result": 100 * x}}
    say(*(ODD if x == 2 else [done]))
"""
SAVING = """
import json, sys
for line in sys.stdin:
    request = json.loads(line)
    first = request["resume"]["step"] if request["resume"] else 0
    for step in range(first + 1, request["steps"] + 1):
        answer = {"step": step, "metrics": {"result": step, "first": first}, "checkpoint": "AAAA"}
        print(json.dumps(answer | {"done": step == request["steps"]}), flush=True)
"""


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("odd", "second"),
    [
        ('[{"error": "no solution"}, done]', None),
        ('[{"step": 1, "metrics": {"result": 10**400}}, done]', None),
        ("[done, done]", 200),
        ('[done, {"step": 3, "checkpoint": "AAAA"}]', 200),
    ],
)
def test_lines_that_a_run_leaves_unread_reach_no_other_run(odd, second):
    write({"m.py": PROGRAM.replace("ODD", odd)})
    settings = ["simulation.steps=3", "experiment.replicates=1", "experiment.name=a"]
    done = command("python m.py", "-m", "parameters.x=1,2,3,4", *settings)
    assert (done.code == 0) == (second is not None)
    runs = json.loads(Path("workspace/experiments/a/summary.json").read_text())["runs"]
    assert [(run["metrics"] or {}).get("result") for run in runs] == [100, second, 300, 400]


def test_line_may_have_metrics_and_a_checkpoint():
    write({"m.py": SAVING})
    settings = ["checkpoints=true", "experiment.replicates=1", "experiment.name=a"]
    for steps in (3, 5):
        assert results("python m.py", f"simulation.steps={steps}", *settings)[0] == [steps]
    (run,) = json.loads(Path("workspace/experiments/a/summary.json").read_text())["runs"]
    assert run["metrics"]["first"] == 3

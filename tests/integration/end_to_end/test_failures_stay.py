"""A run that fails in two experiments keeps the files of each failure."""

from pathlib import Path

import quorumlab
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import attempt, shared_project

MODEL = "import os\ndef run(seed=0):\n    print(os.environ['WHY'])\n    raise ValueError(os.environ['WHY'])"


def files_of(name):
    found = quorumlab.load(name)
    return {key: path.read_text() for key, path in found.files(found.runs["run_id"][0]).items()}


def test_another_experiment_changes_no_file_of_a_failure(tmp_path_factory, monkeypatch):
    reasons, at_first = {"a": "rain", "b": "snow", "c": "rain"}, {}
    with own_environment(), shared_project(tmp_path_factory, {"m.py": MODEL}):
        for name, why in reasons.items():
            monkeypatch.setenv("WHY", why)
            attempt("--model", "m.py:run", "experiment.replicates=1", f"experiment.name={name}")
            at_first[name] = files_of(name)
            assert at_first[name]["printed.txt"] == f"{why}\n"
        assert {name: files_of(name) for name in reasons} == at_first
        for name in reasons:
            call("clean", name, "--yes")
        assert not list(Path("workspace/run_files").iterdir())

"""What is said if a run's settings are wrong, or its files cannot be written or read."""

import hashlib
import sys

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import (
    CheckpointMismatch,
    ConfigurationError,
    FileWriteError,
    WorkspaceError,
)
from quorumlab.sim_core.runs.files.run_files import RunFiles
from quorumlab.sim_core.runs.files.small_files import SmallFiles
from quorumlab.sim_core.runs.large_states import StoredParts, expand
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.points.derived import INTERPOLATIONS, with_values
from quorumlab.sim_core.runs.points.slices import parse_where
from quorumlab.sim_core.runs.signatures import KEY_FILE, signing_key
from tests.support.faults.refusals import refused


@pytest.mark.parametrize("word", ["loss", "loss=", "=0.5"])
def test_where_needs_a_factor_and_a_value(word):
    with refused(ConfigurationError, f"--where {word}: expected FACTOR=VALUE"):
        parse_where([word])


def test_value_that_a_lookup_lacks_is_named():
    recorded = {"texts": {"cost": "${costs.${drug}}"}, "context": {}}
    settings = {"drug": "a", "costs": {"a": 1}, "cost": 1, INTERPOLATIONS: recorded}
    with refused(ConfigurationError, "${costs.${drug}} has no value for drug=b. Add one"):
        with_values(settings, {"drug": "b"})


FOLDER_ERROR = "Permission denied" if sys.platform == "win32" else "Is a directory"


@pytest.mark.parametrize(("name", "words"), [("short", "is too short"), ("", FOLDER_ERROR)])
def test_unusable_checkpoint_key_is_refused(tmp_path, monkeypatch, name, words):
    (tmp_path / "short").write_text("secret\n")
    monkeypatch.setenv(KEY_FILE, str(tmp_path / name))
    with refused(ConfigurationError, f"{words}. Set {KEY_FILE} to a private file with at least 16"):
        signing_key()


def test_parts_of_a_checkpoint_that_has_changed_or_gone_are_refused(tmp_path):
    parts = StoredParts(tmp_path / "checkpoint", hashlib.sha256(b"then").hexdigest())
    with refused(CheckpointMismatch, "No such file or directory"):
        list(parts)
    parts.path.write_bytes(b"now")
    with refused(CheckpointMismatch, hashlib.sha256(b"now").hexdigest()):
        list(parts)


def test_parts_that_cannot_be_expanded_are_refused(tmp_path):
    with refused(CheckpointMismatch, "Zstandard"):
        expand([b"not compressed"], tmp_path / "state")
    with refused(FileWriteError, "No such file or directory"):
        expand([], tmp_path / "gone" / "state")


def test_database_of_small_files_that_cannot_be_opened_is_named(tmp_path):
    files = SmallFiles(tmp_path)
    files.path.mkdir()
    with refused(FileWriteError, "small.db"):
        files.put({"run": {"agents.parquet": b"1"}})
    with refused(WorkspaceError, "small.db cannot be read"):
        files.names("run")


@pytest.mark.parametrize("name", ["../out.csv", "a/../../out.csv"])
def test_file_of_a_failed_run_stays_in_its_folder(tmp_path, name):
    with refused(FileWriteError, "it is outside the run's folder"):
        RunFiles(tmp_path).keep_failure("0" * 64, 1, 1, {name: b"1"}, "failed", ())
    assert not list(tmp_path.rglob("out.csv"))


def test_planned_runs_are_compared_by_content():
    runs = plan_runs(*compose_experiment(["experiment.replicates=2"])).runs
    first, second = runs
    assert runs == [first, second]
    assert runs not in ([second, first], [first], None)

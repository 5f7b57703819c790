"""Situations on other people's machines that need no process of their own."""

from __future__ import annotations

import errno
import fcntl
import os
import sqlite3
import tempfile
import threading
from pathlib import Path
from unittest.mock import Mock

import httpx
import hydra
import pytest
from hydra.errors import HydraException
from sqlalchemy.exc import OperationalError

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.environment import correct_inherited_settings
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.system.folders.user_folders import private_folder
from tests.support.commands.inline import Done, call

TINY = ("profile=edge", "simulation={nodes: 6, steps: 2}", "experiment.replicates=1")
REQUEST = httpx.Request("GET", "http://me:secret@server.example/api")


@pytest.fixture(autouse=True)
def _folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


@pytest.mark.parametrize(
    ("path", "expected"),
    [("", "/api"), ("/", "/api"), ("/api/", "/api"), ("/api/accounts/1/", "/api/accounts/1")],
)
def test_address_of_prefect_is_completed(path: str, expected: str) -> None:
    os.environ["PREFECT_API_URL"] = f"http://server.example:4200{path}"
    correct_inherited_settings()
    assert os.environ["PREFECT_API_URL"] == f"http://server.example:4200{expected}"


def test_emptied_field_of_a_form_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    from prefect.utilities.schema_tools import validate

    from quorumlab.flows import sweep

    monkeypatch.setattr(sweep, "run_from_form", started := Mock())
    form = {"name": "", "seed": 0}
    assert validate(form, sweep.sweep.parameters.model_dump_for_openapi()) == []
    sweep.sweep.fn(**sweep.sweep.validate_parameters(form))
    started.assert_called_once_with(["experiment.seed=0"])


@pytest.mark.parametrize("name", ["{}.csv", "{}/flows.csv"])
def test_points_are_named_after_what_differs_in_paths(name: str) -> None:
    paths = ",".join("/long" * 30 + "/" + name.format(day) for day in ("monday", "sunday"))
    _, points = compose_experiment(["traffic=table", f"traffic.path={paths}"], multirun=True)
    assert [point.label for point in points] == ["path-monday", "path-sunday"]


@pytest.mark.parametrize(
    "names", [("a" * 120, "b" * 120), ("'月曜'", "'日曜'")], ids=["long", "kanji"]
)
def test_any_values_give_distinct_labels(names: tuple[str, str]) -> None:
    sweep = f"traffic.path={','.join(names)}"
    _, points = compose_experiment(["traffic=table", sweep], multirun=True)
    assert len({point.label for point in points}) == 2


@pytest.mark.parametrize(
    ("key", "typed", "expected"),
    [
        ("path", "year=2019/flows.csv", "year=2019/flows.csv"),
        ("path", "Müller (neu)/it's.csv", "Müller (neu)/it's.csv"),
        ("columns.ignore", "sport", ("sport",)),
        ("columns.benign", "[0]", ("0",)),
        ("columns.benign", "0", ("0",)),
    ],
)
def test_value_is_taken_as_meant(key: str, typed: str, expected: object) -> None:
    config, _ = compose_experiment(["traffic=table", f"traffic.{key}={typed}"])
    traffic = config.model_dump()["traffic"]
    assert (traffic | traffic["columns"])[key.removeprefix("columns.")] == expected


def test_hydra_of_the_caller_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "config.yaml").write_text("mine: 1")
    with hydra.initialize_config_dir(str(tmp_path), version_base=None):
        assert compose_experiment(["experiment.seed=7"])[0].experiment.seed == 7
        assert hydra.compose("config") == {"mine": 1}


def test_mistake_with_cfg_job_is_explained() -> None:
    done = call("run", "simulation.node=3", "--cfg", "job")
    assert done.code == 2
    assert "simulation.nodes" in done.err


def test_deleted_current_folder_is_a_mistake_of_the_user(tmp_path: Path) -> None:
    (tmp_path / "gone").mkdir()
    os.chdir(tmp_path / "gone")
    (tmp_path / "gone").rmdir()
    done = call("status")
    assert done.code == 2
    assert "current folder" in done.err


def test_file_system_without_locks_is_refused_at_the_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fcntl, "flock", Mock(side_effect=OSError(errno.ENOSYS, "not implemented")))
    done = call("run", *TINY)
    assert done.code == 2
    assert "QUORUMLAB_WORKSPACE" in done.err
    assert not (tmp_path / "workspace" / "ledger.db").exists()


def test_experiment_can_be_locked_on_nfs(ledger: Ledger, monkeypatch: pytest.MonkeyPatch) -> None:
    """NFS implements flock as lockf, whose shared locks need a file that is open for reading."""
    monkeypatch.setattr(fcntl, "flock", fcntl.lockf)
    with present(ledger.engine, "mine"):
        pass


def test_folder_that_others_can_write_is_not_used_as_a_home() -> None:
    folder = private_folder()
    assert private_folder() == folder
    folder.chmod(0o777)
    assert private_folder() != folder


def call_with(effect: object, *options: str) -> Done:
    """Call a command that raises an exception, or calls a function."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            "quorumlab.flows.cli.commands.status.runs.show_experiments", Mock(side_effect=effect)
        )
        return call("status", *options)


@pytest.mark.parametrize(
    ("error", "named"),
    [
        (httpx.ConnectError("refused", request=REQUEST), "server.example"),
        (OperationalError("SELECT 1", (), sqlite3.OperationalError("I/O")), "quorumlab verify"),
        (HydraException("cannot merge"), "--cfg job"),
        (OSError(errno.EMFILE, "Too many open files"), "ulimit -n"),
        (KeyError("surprise"), "quorumlab doctor"),
    ],
)
def test_error_of_a_library_is_one_line_with_advice(
    error: Exception, named: str, tmp_path: Path
) -> None:
    done = call_with(error)
    (line,), (file,) = done.err.splitlines(), tmp_path.glob("quorumlab-*.txt")
    assert done.code == 1
    assert named in line
    assert "secret" not in line
    assert str(file) in line
    assert "Traceback" in file.read_text()
    assert "Traceback" in call_with(error, "--debug").err


def test_wrong_setting_of_prefect_is_named() -> None:
    from prefect.settings import Settings

    os.environ["PREFECT_LOGGING_LEVEL"] = "loud"
    assert "'loud'" in call_with(lambda *_: Settings()).err.lower()


def test_error_is_shown_if_its_traceback_cannot_be_saved(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", "/no/such/folder")
    assert "surprise" in call_with(KeyError("surprise")).err


def test_error_in_a_thread_shows_no_traceback() -> None:
    def work(*_: object) -> None:
        thread = threading.Thread(target=Mock(side_effect=KeyError("surprise")))
        thread.start()
        thread.join()

    (line,) = call_with(work).err.splitlines()
    assert "surprise" in line

"""Create and upgrade a workspace's MLflow database, and update its paths if the workspace moves."""

from __future__ import annotations

import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from importlib.metadata import version
from pathlib import Path
from urllib.parse import unquote

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.database.sqlite_files import (
    choose_journal,
    connect_read_only,
    copy_database,
)
from quorumlab.sim_core.ledger.database.sqlite_urls import sqlite_url
from quorumlab.sim_core.system.folders.database_templates import keep_as_template, kept_template
from quorumlab.sim_core.system.folders.host_lock import mark_of_other_host
from quorumlab.sim_core.system.machine.files import replace

DATABASE = "mlflow.db"
FILES = "mlartifacts"
TEMPLATE = Path(sys.prefix) / DATABASE
"""An empty database that `make` creates in advance, because MLflow's migrations take 3 s."""
UNFINISHED = "mlflow.new.db"
"""Temporary file for migrations, because a kill during a migration corrupts the database."""
LOCATIONS = (
    ("experiments", "artifact_location"),
    ("runs", "artifact_uri"),
    ("logged_models", "artifact_location"),
    ("model_versions", "source"),
    ("model_versions", "storage_location"),
)
"""Tables and columns that hold absolute paths. MLflow has no API to change them."""


def provide_database(workspace: Path) -> None:
    """Make the workspace's database ready for the installed MLflow.

    Raises:
        ServiceUnavailable: a newer MLflow wrote the database, or it cannot be upgraded.
    """
    if mark_of_other_host(workspace):
        raise ServiceUnavailable(f"another host is using the SQLite files in {workspace}")
    path = workspace.absolute() / DATABASE
    if not path.exists():
        _create(path)
    # Open the file here first, because MLflow would retry for minutes if the file is damaged.
    with closing(sqlite3.connect(path)) as database:
        choose_journal(database, path.parent, 5.0)  # so that the UI can read during a publication
        wanted = _stamp(database)
    if not any(_stored_stamp(file) == wanted for file in (path, TEMPLATE) if file.exists()):
        _upgrade(path)
    _follow_move(path)


def has_run(workspace: Path, run_id: str) -> bool:
    """Return whether the workspace's database can be read and has a run. MLflow is not imported."""
    path = workspace.absolute() / DATABASE
    if not path.exists() or mark_of_other_host(workspace):
        return False
    try:
        with closing(connect_read_only(path)) as database:
            found = database.execute("SELECT 1 FROM runs WHERE run_uuid = ?", [run_id]).fetchall()
    except sqlite3.Error:  # the publication that follows reports the cause
        return False
    return bool(found)


def _create(path: Path) -> None:
    from mlflow import MlflowClient

    new = _prepare_temporary_path(path)
    if (template := TEMPLATE if TEMPLATE.exists() else kept_template("mlflow")).exists():
        shutil.copyfile(template, new)
    else:
        MlflowClient(tracking_uri=sqlite_url(new))
        _mark_as_up_to_date(new)
        keep_as_template(new, "mlflow", ["runs"])
    replace(new, path)


def _revision(database: sqlite3.Connection) -> str:
    """Return the version of a database's schema, as recorded by Alembic."""
    return str(database.execute("SELECT max(version_num) FROM alembic_version").fetchone()[0])


def _stamp(database: sqlite3.Connection) -> int:
    """Return a number that marks this schema as up to date for the installed MLflow version."""
    return int(content_hash([version("mlflow"), _revision(database)])[:7], 16)


def _stored_stamp(path: Path) -> int:
    with closing(connect_read_only(path)) as database:
        return int(database.execute("PRAGMA user_version").fetchone()[0])


def _mark_as_up_to_date(path: Path) -> None:
    with closing(sqlite3.connect(path)) as database:
        database.execute(f"PRAGMA user_version={_stamp(database):d}")


def _unusable_error(path: Path, reason: str) -> ServiceUnavailable:
    return ServiceUnavailable(
        f"MLflow {version('mlflow')} cannot use {path}: {reason}. Nothing is lost. Install the "
        "MLflow that wrote it, then run quorumlab publish"
    )


def _prepare_temporary_path(path: Path) -> Path:
    for leftover in path.parent.glob(f"{UNFINISHED}*"):
        leftover.unlink()
    return path.with_name(UNFINISHED)


def _upgrade(path: Path) -> None:
    """Upgrade a copy of the database. If the schema changes, back up the original and replace it.

    MLflow has no public API to check whether a database is up to date, and opening an old database
    may migrate it in place.
    """
    new = _prepare_temporary_path(path)
    copy_database(path, new)
    command = [sys.executable, "-P", "-m", "mlflow", "db", "upgrade", sqlite_url(new)]
    process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - no shell
    if process.returncode:
        new.unlink()
        reason = process.stderr.strip().rpartition("\n")[2]
        is_newer = "Can't locate revision" in reason
        raise _unusable_error(path, "a newer MLflow wrote it" if is_newer else reason)
    with closing(sqlite3.connect(new)) as upgraded, closing(sqlite3.connect(path)) as database:
        if _revision(upgraded) != _revision(database):
            copy_database(path, path.with_name(f"mlflow.before-{version('mlflow')}.db"))
            upgraded.backup(database)  # one transaction, even while a server has the file open
    new.unlink()
    _mark_as_up_to_date(path)


def _follow_move(path: Path) -> None:
    """If the workspace was moved or copied, point the artifact locations at its new folder."""
    files = path.with_name(FILES)
    query = "SELECT name, artifact_location FROM experiments WHERE artifact_location LIKE 'file:%'"
    with closing(sqlite3.connect(path)) as database, database:
        for name, old in database.execute(query).fetchall():
            parent, _, folder = unquote(old).rpartition("/")
            is_ours = parent.endswith(f"/{FILES}") and (folder == name or (files / folder).is_dir())
            new = (files / folder).as_uri()
            if is_ours and unquote(new) != unquote(old):
                for table, column in LOCATIONS:
                    database.execute(
                        f"UPDATE {table} SET {column} = :new || substr({column}, length(:old) + 1) "  # noqa: S608 - constants
                        f"WHERE instr({column} || '/', :old || '/') = 1",
                        {"old": old, "new": new},
                    )

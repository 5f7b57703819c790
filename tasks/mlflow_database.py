"""MLflow's database in a workspace: create it, upgrade it, and let it follow a moved workspace."""

from __future__ import annotations

import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from functools import cache
from importlib import resources
from importlib.metadata import version
from pathlib import Path
from urllib.parse import unquote

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.ledger.sqlite_files import copy_database

DATABASE, FILES = "mlflow.db", "mlartifacts"
TEMPLATE = Path(sys.prefix) / DATABASE
"""Empty database that `make` lets MLflow create, since its migrations take 3 s."""
UNFINISHED = "mlflow.new.db"
"""MLflow migrates this file instead, because a kill during its migrations damages a database."""
LOCATIONS = (
    ("experiments", "artifact_location"),
    ("runs", "artifact_uri"),
    ("logged_models", "artifact_location"),
    ("model_versions", "source"),
    ("model_versions", "storage_location"),
)
"""Tables and columns with absolute paths. MLflow has no interface that changes them."""


def provide_database(workspace: Path) -> None:
    """Make the workspace's database ready for the installed MLflow.

    Raises:
        ServiceUnavailable: a newer MLflow wrote it, or it cannot be upgraded.
    """
    from mlflow import MlflowClient

    path = workspace.absolute() / DATABASE
    if not path.exists():
        new = _unfinished(path)
        if TEMPLATE.exists():
            shutil.copyfile(TEMPLATE, new)
        else:
            MlflowClient(tracking_uri=f"sqlite:///{new}")
        new.rename(path)
    with closing(sqlite3.connect(path)) as database:  # MLflow retries for minutes if it is damaged
        database.execute("PRAGMA journal_mode=WAL")  # pages can be read during publication
        found = database.execute("SELECT max(version_num) FROM alembic_version").fetchone()[0]
    newest, *older = revisions()
    if found in older:
        _upgrade(path)
    elif found != newest:
        raise _unusable(path, "a newer MLflow wrote it")
    _follow_move(path)


@cache
def revisions() -> tuple[str, ...]:
    """Return the schemas that the installed MLflow knows, the newest first."""
    from alembic.script import ScriptDirectory

    scripts = ScriptDirectory(str(resources.files("mlflow.store.db_migrations")))
    return tuple(script.revision for script in scripts.walk_revisions())


def _unusable(path: Path, reason: str) -> ServiceUnavailable:
    return ServiceUnavailable(
        f"MLflow {version('mlflow')} cannot use {path}: {reason}. Nothing is lost. Install the "
        "MLflow that wrote it, then run quorumlab publish"
    )


def _unfinished(path: Path) -> Path:
    for left in path.parent.glob(f"{UNFINISHED}*"):
        left.unlink()
    return path.with_name(UNFINISHED)


def _upgrade(path: Path) -> None:
    new = _unfinished(path)
    copy_database(path, new)
    command = [sys.executable, "-P", "-m", "mlflow", "db", "upgrade", f"sqlite:///{new}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - no shell
    if done.returncode:
        new.unlink()
        raise _unusable(path, done.stderr.strip().rpartition("\n")[2])
    copy_database(path, path.with_name(f"mlflow.before-{version('mlflow')}.db"))
    with closing(sqlite3.connect(new)) as upgraded, closing(sqlite3.connect(path)) as database:
        upgraded.backup(database)  # one transaction, also while a server has the file open
    new.unlink()


def _follow_move(path: Path) -> None:
    """Point the locations of files at this workspace, if it was moved or copied."""
    files = path.with_name(FILES)
    local = "SELECT name, artifact_location FROM experiments WHERE artifact_location LIKE 'file:%'"
    with closing(sqlite3.connect(path)) as database, database:
        for name, old in database.execute(local).fetchall():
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

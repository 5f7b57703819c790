"""Turn the path of a SQLite file into SQLAlchemy's URL, and back.

The ledger, MLflow and Prefect all open their files through SQLAlchemy. A path cannot simply follow
`sqlite:///`, because `?` ends it, and because SQLAlchemy 2.1 decodes `%20` in it while 2.0 does not.
SQLAlchemy is imported in the functions, since commands import this module before they need it.
"""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core.errors import WorkspaceError


def sqlite_url(path: Path, driver: str = "sqlite") -> str:
    """Return the URL at which the installed SQLAlchemy opens a file.

    The path is escaped only if it must be, because users read and compare these URLs.

    >>> sqlite_url(Path("/home/zoë/my model/mlflow.db"))
    'sqlite:////home/zoë/my model/mlflow.db'

    Raises:
        WorkspaceError: the path has a question mark, which SQLAlchemy 2.0 cannot escape.
    """
    from sqlalchemy import URL

    for url in (f"{driver}:///{path}", URL.create(driver, database=str(path)).render_as_string()):
        if sqlite_file(url) == path:
            return url
    raise WorkspaceError(
        f"{path}: choose a path without a question mark, or install SQLAlchemy 2.1 or newer"
    )


def sqlite_file(url: str) -> Path | None:
    """Return the file that a URL names, or None if it is not the URL of a SQLite file.

    >>> sqlite_file("sqlite:///ours.db?timeout=5").name, sqlite_file("http://localhost:5000")
    ('ours.db', None)
    """
    if not url.startswith(("sqlite:", "sqlite+")) or ":///" not in url:
        return None
    from sqlalchemy import make_url

    database = make_url(url).database
    return Path(database) if database and database != ":memory:" else None

"""The token with which clients log in to a workspace's MLflow and dashboard.

The token is a hash of the workspace's password. Browsers keep it in their history and in a cookie,
and Prefect, which runs code, does not accept it. `flows/services/login_gate.py` checks it.

The token goes only to a server that `up` has started for this workspace and that is still running.
Never store it: links in logs, artifacts and reports have no token, and rely on the cookie.
"""

from __future__ import annotations

import hmac
from pathlib import Path
from typing import IO
from urllib.parse import urlsplit

from quorumlab.tasks.services.service_processes import (
    DASHBOARD,
    HOST,
    MLFLOW,
    address_of,
    password_of,
)

PARAMETER = "token"


def token_of(password: str) -> str:
    """Return the token for a workspace's password."""
    return hmac.new(password.encode(), b"quorumlab pages", "sha256").hexdigest()[:32]


def token_for(url: str, workspace: Path) -> str | None:
    """Return the token if a URL leads to the workspace's own MLflow or dashboard, or else None."""
    origin = "/".join(url.split("/")[:3]).replace("//localhost:", f"//{HOST}:")
    if not origin.startswith(f"http://{HOST}:"):
        return None
    is_own = any(address_of(workspace, name) == origin for name in (MLFLOW, DASHBOARD))
    password = password_of(workspace) if is_own else None
    return token_of(password) if password else None


def link_to_print(url: str, token: str | None, stream: IO[str]) -> str:
    """Return a link that logs in, but only for a terminal: files and notebooks are kept and shared."""
    return with_token(url, token) if stream.isatty() else url


def with_token(url: str, token: str | None) -> str:
    """Return a link that logs a browser in.

    >>> with_token("http://127.0.0.1:5000", "abc")
    'http://127.0.0.1:5000/?token=abc'
    >>> with_token("http://127.0.0.1:5000/?a=1#/runs?b=2", "abc")
    'http://127.0.0.1:5000/?a=1&token=abc#/runs?b=2'
    """
    if token is None:
        return url
    parts = urlsplit(url)
    query = "&".join(filter(None, [parts.query, f"{PARAMETER}={token}"]))
    return parts._replace(path=parts.path or "/", query=query).geturl()

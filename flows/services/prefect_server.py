"""The Prefect server for a command: the one from `quorumlab up`, or a temporary one.

Prefect would start a temporary server itself, but without a password, and only when the flow begins.
Starting it earlier overlaps its start-up with imports and data loading.
"""

from __future__ import annotations

import atexit
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from quorumlab.flows.environment import SETTINGS, api_url, is_in_flow
from quorumlab.flows.services.processes import (
    HOST,
    POLL_SECONDS,
    PREFECT,
    address_of,
    random_password,
    use_services,
)
from quorumlab.sim_core.errors import PrefectUnreachable
from quorumlab.sim_core.folders.database_templates import keep_as_template, kept_template
from quorumlab.sim_core.folders.temporary import HIDDEN, TemporaryFolder
from quorumlab.sim_core.text.messages import shortened, without_logins

DATABASE_URL = "PREFECT_SERVER_DATABASE_CONNECTION_URL"
SQLITE = "sqlite+aiosqlite:///"
TEMPLATE = Path(sys.prefix) / "prefect.db"
"""Empty database that `make` lets Prefect create, since a hundred migrations take 12 s."""
OF_USERS = ("flow", "configuration", "variable", "block_document", "automation")
"""Tables that are empty until a database is used."""
START_SECONDS = 180.0
STOP_SECONDS = 10.0
ANSWER_SECONDS = 10.0
WITHOUT_BLOCKS = {
    "PREFECT_SERVER_REGISTER_BLOCKS_ON_START": "false",
    "PREFECT_SERVER_MEMOIZE_BLOCK_AUTO_REGISTRATION": "false",  # or `up` would skip it too
}
"""Only Prefect's UI needs the types of blocks, and registering them takes a second."""
WITHOUT_UPKEEP = {
    f"PREFECT_SERVER_SERVICES_{service}_ENABLED": "false"
    for service in (
        "CANCELLATION_CLEANUP",
        "CLEANUP_RECONCILER",
        "FOREMAN",
        "PAUSE_EXPIRATIONS",
        "REPOSSESSOR",
    )
}
"""These services poll for workers and deployed runs. Prefect's own temporary server omits them too."""


def access_settings(port: int, password: str) -> dict[str, str]:
    """Return the settings that keep other users and other websites out of a server.

    Every user of a machine can connect to localhost, and a worker runs what Prefect's database names.
    """
    return {
        "PREFECT_SERVER_API_AUTH_STRING": password,
        "PREFECT_SERVER_CSRF_PROTECTION_ENABLED": "true",
        "PREFECT_SERVER_CORS_ALLOWED_ORIGINS": f"http://{HOST}:{port},http://localhost:{port}",
    }


def prepare_database(workspace: Path) -> str:
    """Provide the database of a workspace's server, or the one that the user names; return its URL.

    Give it to the server alone. From the environment, a server that Prefect starts for a user's own
    flow would inherit it, and serve the workspace's deployments without a password.
    """
    url = _database_of(workspace)
    if url.startswith(f"{SQLITE}/"):
        provide_database(Path(url.removeprefix(SQLITE)))
    return url


def _database_of(workspace: Path) -> str:
    own = f"{SQLITE}{workspace.expanduser().absolute() / 'prefect.db'}"
    return os.environ.get(DATABASE_URL) or own


class TemporaryServer:
    """A Prefect server that ends with this process, however that ends."""

    def __init__(self, database: Path | str, *, is_held: bool = False) -> None:
        """Start it with a new password, on a SQLite file or on the database at a URL.

        One that `is_held` only loads its code, until `release` is called.
        """
        with socket.create_server((HOST, 0)) as free:
            port = free.getsockname()[1]
        self.url = f"http://{HOST}:{port}/api"
        self.password = random_password()
        self.is_used = False
        chosen = access_settings(port, self.password)
        chosen[DATABASE_URL] = f"{SQLITE}{database}" if isinstance(database, Path) else database
        self._output: IO[bytes] = tempfile.TemporaryFile()  # noqa: SIM115 - lives as long as it
        self._process = subprocess.Popen(  # noqa: S603 - our own program
            [
                sys.executable,
                "-P",
                "-m",
                "quorumlab.flows.services.temporary_server",
                HOST,
                str(port),
            ],
            env=SETTINGS | WITHOUT_BLOCKS | WITHOUT_UPKEEP | os.environ | chosen,
            stdin=subprocess.PIPE,  # closed by the system when this process ends
            stdout=self._output,
            stderr=self._output,
            start_new_session=True,  # Ctrl-C is for this process, which then tells the server
        )
        atexit.register(self.stop)
        self.database, self._new_file = chosen[DATABASE_URL], Path()
        if not is_held:
            self.release()

    def release(self) -> None:
        """Let it open its database and its port."""
        file = Path(self.database.removeprefix(SQLITE))
        if file.is_absolute() and not file.exists():
            self._new_file = file
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):  # `wait` says why it has ended
            os.write(self._process.stdin.fileno(), b"\n")

    def is_starting(self) -> bool:
        """Return whether the server runs, but does not answer yet."""
        return self._process.poll() is None and _failure(self.url) is not None

    def wait(self) -> str | None:
        """Wait until the server answers. Return the reason if it never does."""
        end = time.monotonic() + START_SECONDS
        while self._process.poll() is None:
            if (reason := _failure(self.url)) is None or time.monotonic() > end:
                if reason is None and self._new_file.is_file():
                    keep_as_template(self._new_file, "prefect", OF_USERS)
                    self._new_file = Path()
                return reason
            time.sleep(POLL_SECONDS)
        self._output.seek(0)
        lines = self._output.read().decode(errors="replace").split("\n")
        errors = [
            re.sub(r"^(\w+\.)+", "", line)
            for line in lines
            if "Error: " in line or "Exception: " in line
        ]
        return (errors or [f"exit code {self._process.returncode}"])[-1].strip()

    def stop(self) -> None:
        """Stop the server."""
        self._process.terminate()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(STOP_SECONDS)
        self._process.kill()
        self._process.communicate()
        self._output.close()
        atexit.unregister(self.stop)


_own: list[TemporaryServer] = []
_held: list[TemporaryServer] = []


def load_server(workspace: Path) -> None:
    """Let the temporary server that `begin_server` will need load its code now. It writes nothing."""
    if not (_own or _held or os.environ.get("PREFECT_API_URL") or address_of(workspace, PREFECT)):
        _held.append(TemporaryServer(_database_of(workspace), is_held=True))


def drop_loaded_server() -> None:
    """End a server of `load_server` that was not needed."""
    while _held:
        _held.pop().stop()


def begin_server(workspace: Path) -> None:
    """Choose the server that is up for a workspace, or begin to start a temporary one.

    Call it before Prefect is imported: that takes as long as the start of the server.
    """
    if _own:
        return
    use_services(workspace)
    if not os.environ.get("PREFECT_API_URL"):
        database = prepare_database(workspace)
        is_loaded = _held and _held[0].database == database
        _own.append(_held.pop() if is_loaded else TemporaryServer(database, is_held=True))
        _own[0].release()
    drop_loaded_server()


def use_server(warn: Callable[[str], None] = lambda _: None) -> None:
    """Settle on the server from `begin_server`, or on the profile's server if it answers."""
    from prefect.context import refresh_global_settings_context
    from prefect.settings import get_current_settings

    refresh_global_settings_context()  # Prefect may have been imported before
    profile = get_current_settings().api.url  # `prefect server start` leaves one behind
    if not is_temporary() or not profile:
        return
    if reason := _client_failure(api_url(profile)):
        warn(
            f"the server of your Prefect profile, {without_logins(profile)}, does not answer: "
            f"{shortened(reason, 200)}. Using a temporary one"
        )
        return
    if not _own[0].is_used:  # otherwise Prefect's thread for events is connected to it
        _own.pop().stop()
    os.environ["PREFECT_API_URL"] = api_url(profile)
    refresh_global_settings_context()


@contextmanager
def logged_in() -> Iterator[None]:
    """Give Prefect the address and password of the temporary server, if any, while the block lasts.

    They stay out of the environment, which models and Ray inherit, and which a notebook keeps.
    """
    from prefect.context import _temporary_global_settings_context, get_settings_context
    from prefect.settings import temporary_settings

    if not is_temporary() or is_in_flow():  # a subflow stays on the server of its flow
        yield
        return
    server = _own[0]
    server.is_used = True
    with (
        temporary_settings({"api.url": server.url, "api.auth_string": server.password}),
        _temporary_global_settings_context(get_settings_context()),  # for other threads that log
    ):
        yield


def is_temporary() -> bool:
    """Return whether the server ends with this process."""
    return bool(_own) and not os.environ.get("PREFECT_API_URL")


def is_starting() -> bool:
    """Return whether a flow would have to wait for a temporary server."""
    return any(server.is_starting() for server in _own)


def expect_server() -> None:
    """Return when Prefect's server answers; wait for a temporary one that is starting.

    Raises:
        ServiceUnavailable: it does not answer.
    """
    from prefect.settings import get_current_settings

    url = get_current_settings().api.url
    if not url:  # a user's flow, for which Prefect has started one
        return
    own = next((server for server in _own if server.url == url), None)
    if reason := own.wait() if own else _client_failure(url):
        raise PrefectUnreachable(place=without_logins(url), reason=shortened(reason, 400))


def _client_failure(url: str) -> str | None:
    """Return why Prefect's client, with its certificates, key and headers, gets no answer; or None."""
    import httpx
    from prefect.client.orchestration import get_client
    from prefect.settings import PREFECT_API_URL, PREFECT_CLIENT_MAX_RETRIES, temporary_settings

    try:
        with (
            temporary_settings({PREFECT_API_URL: url, PREFECT_CLIENT_MAX_RETRIES: 0}),
            get_client({"timeout": ANSWER_SECONDS}, sync_client=True) as client,
        ):
            error = client.api_healthcheck()
    except (OSError, httpx.InvalidURL) as unusable:  # such as a missing file of certificates
        error = unusable
    if isinstance(error, httpx.HTTPStatusError):
        return f"status {error.response.status_code}"
    return None if error is None else without_logins(str(error)) or type(error).__name__


def _failure(url: str) -> str | None:
    """Return why a temporary server does not answer yet, or None if it does."""
    import httpx

    is_encrypted = url.startswith("https:")  # reading certificates takes 60 ms
    try:
        answer = httpx.get(f"{url}/health", timeout=ANSWER_SECONDS, verify=is_encrypted)
    except (httpx.HTTPError, httpx.InvalidURL) as error:
        return str(error) or type(error).__name__
    return None if answer.is_success else f"status {answer.status_code}"


def provide_database(database: Path) -> None:
    """Copy Prefect's empty database to a new workspace. Without a copy, Prefect creates its own."""
    template = TEMPLATE if TEMPLATE.exists() else kept_template("prefect")
    if database.exists() or not template.exists():
        return
    with (
        suppress(OSError),  # another command was faster
        TemporaryFolder(database.parent, HIDDEN) as folder,
    ):
        copy = shutil.copyfile(template, folder / database.name)
        os.link(copy, database)

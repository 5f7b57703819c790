"""Keep Ray from contacting anything outside the cluster, and from writing to the terminal.

Even with usage statistics off, the API server of a head node asks the metadata addresses of three clouds
unless `~/ray_bootstrap_config.yaml` exists. After `ray start` it also reports that statistics are off.
"""

from __future__ import annotations

import logging
import os
import re
import secrets
import site
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.system.folders.user_folders import private_folder
from quorumlab.sim_core.system.machine.operating_system import MAX_SOCKET_PATH

MAX_TMPDIR = MAX_SOCKET_PATH - 68
"""Ray adds up to 68 bytes for the paths of its sockets."""
API_SERVER = "dashboard"
"""Ray's name for the type of that process."""
RELIED_ON = (
    ("_private/ray_constants.py", rf'PROCESS_TYPE_DASHBOARD = "{API_SERVER}"'),
    (
        "_private/services.py",
        r"start_ray_process\(\s*command,\s*ray_constants\.PROCESS_TYPE_DASHBOARD,",
    ),
    ("_common/usage/usage_lib.py", r"with open\(cluster_config_file_path\)"),
    ("dashboard/modules/usage_stats/usage_stats_head.py", r"~/ray_bootstrap_config\.yaml"),
)
"""Files of Ray, and what each must have for the API server to get our home and to find its file there."""


def start_head(**settings: Any) -> str:
    """Start a quiet Ray that ends with this process, and return its address. It imports Ray."""
    import ray

    with quiet_ray():
        ray.init(
            address="local",
            resources={"TPU": 0},  # Ray would ask a metadata address about a TPU
            log_to_driver=False,
            logging_level=logging.ERROR,
            **settings,
        )
    return str(ray.get_runtime_context().gcs_address)


def folder_for_sockets(more_bytes: int = 0) -> str:
    """Return the temporary folder, or /tmp if Ray's sockets would not fit with so many bytes more."""
    folder = tempfile.gettempdir()
    return folder if len(os.fsencode(folder)) + more_bytes <= MAX_TMPDIR else "/tmp"  # noqa: S108


@contextmanager
def quiet_ray() -> Iterator[None]:
    """Make a head node that starts in this block quiet, unless the user has switched statistics on.

    Only its API server gets another home; this process and the workers keep theirs. Ray has no setting
    for that, so this wraps its private function that starts processes. It imports Ray.

    Raises:
        ServiceUnavailable: this version of Ray has changed what that relies on.
    """
    if os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0") == "1":
        yield
        return
    _expect_known_internals()
    import ray._private.services

    services: Any = ray._private.services  # noqa: SLF001
    start = services.start_ray_process
    quiet = _api_server_environment()

    def start_quietly(command: list[str], process_type: str, *more: Any, **options: Any) -> Any:
        if process_type == API_SERVER:
            options["env_updates"] = (options.get("env_updates") or {}) | quiet
        return start(command, process_type, *more, **options)

    services.start_ray_process = start_quietly
    try:
        yield
    finally:
        services.start_ray_process = start


def _expect_known_internals() -> None:
    """Refuse a Ray in which `quiet_ray` would do nothing. Once it has started, it is too late to notice."""
    import ray

    folder = Path(ray.__file__).parent
    for file, pattern in RELIED_ON:
        source = (folder / file).read_text("utf-8") if (folder / file).is_file() else ""
        if not re.search(pattern, source):
            raise ServiceUnavailable(
                f"Ray {ray.__version__} is not started, because its {file} has changed, and quorumlab "
                "could not keep it from asking cloud metadata addresses. Install the version of Ray that "
                "quorumlab requires, or use executor=processes. To allow those requests and Ray's usage "
                "statistics, set RAY_USAGE_STATS_ENABLED=1"
            )


@contextmanager
def messages_to(log: logging.Logger) -> Iterator[None]:
    """Log what Ray would print in this block, such as the state dump of a node that has died.

    `log_to_driver=False` does not cover these messages, so this replaces Ray's private function.
    """
    import ray._private.worker

    worker: Any = ray._private.worker  # noqa: SLF001
    printing = worker.print_to_stdstream

    def log_lines(data: dict[str, Any], **_: object) -> None:
        log.info("Ray: %s", "\n".join(data["lines"]))

    worker.print_to_stdstream = log_lines
    try:
        yield
    finally:
        worker.print_to_stdstream = printing


def token_file() -> Path:
    """Return the file in which Ray looks for its token."""
    return Path(os.environ.get("RAY_AUTH_TOKEN_PATH") or "~/.ray/auth_token").expanduser()


def require_token(*, is_head: bool) -> Path | None:
    """Make Ray's command line use a token, unless the user has turned that off. Call it before the import.

    Return the token's file if it was made now, for a head.
    """
    if os.environ.get("RAY_AUTH_MODE", "token").lower() != "token":
        return None
    file = token_file()
    has_token = bool(os.environ.get("RAY_AUTH_TOKEN")) or file.is_file()
    if has_token or is_head:
        os.environ["RAY_AUTH_MODE"] = "token"
    if has_token or not is_head:
        return None
    file.parent.mkdir(parents=True, exist_ok=True)
    file.touch(0o600)
    file.write_text(secrets.token_hex(32))
    return file


def _api_server_environment() -> dict[str, str]:
    home = private_folder() / "ray-home"
    home.mkdir(exist_ok=True)
    (home / "ray_bootstrap_config.yaml").write_text("{}\n")
    environment = {
        "HOME": str(home),
        "RAY_USAGE_STATS_REPORT_URL": "",
        "PYTHONUSERBASE": site.getuserbase(),  # Ray may be installed with `pip install --user`
    }
    if os.access(token_file(), os.R_OK):
        environment["RAY_AUTH_TOKEN_PATH"] = str(token_file())
    return environment

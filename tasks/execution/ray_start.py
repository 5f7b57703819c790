"""Start a Ray on this machine, or connect to one, with a token."""

from __future__ import annotations

import os
import secrets
import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.config.experiment import NO_RAY_CLIENT
from quorumlab.sim_core.errors import ExecutorStartError, RayUnreachable, UserError
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.system.machine.operating_system import MIB, usable_processors
from quorumlab.sim_core.system.machine.worker_environment import WORKER_ENVIRONMENT
from quorumlab.tasks.execution.command_environment import for_a_cluster, for_this_machine
from quorumlab.tasks.execution.quiet_ray import folder_for_sockets, start_head, token_file
from quorumlab.tasks.execution.ray_calls import first_line
from quorumlab.tasks.execution.ray_link import RayLink
from quorumlab.tasks.execution.ray_worker import PACKED
from quorumlab.tasks.execution.shared_ray import ON_LOOPBACK, SPARE_WATCHER, SharedRay

LOCAL_SETTINGS = ON_LOOPBACK | {
    # Workers import this before Ray puts the current folder on their search path.
    "RAY_preload_python_modules": "quorumlab.tasks.execution.ray_worker",
}
PACKAGE = Path(__file__).parents[2]
"""Shipped to the workers of a cluster, so that they run the same code as the driver."""
NOT_SHIPPED = ["**/__pycache__/**", "/flows", "/conf", "/dashboard"]
CONNECT_SECONDS = 10.0
SHARED_SECONDS = 30.0
"""Time for the Ray of `up` to answer, and again to start a worker, on a busy machine too."""


def invent_token() -> None:
    """Create a token, so that only this process and its children can use Ray.

    Call this before Ray is imported, which reads these variables once.
    """
    if "RAY_AUTH_MODE" not in os.environ:
        os.environ["RAY_AUTH_MODE"] = "token"
        os.environ.setdefault("RAY_AUTH_TOKEN", secrets.token_hex(32))


def find_token() -> None:
    """Make Ray use the user's cluster token. Call this before Ray is imported.

    Raises:
        UserError: there is no token, and RAY_AUTH_MODE is not set.
    """
    if "RAY_AUTH_MODE" in os.environ:
        return
    file = token_file()
    if not os.environ.get("RAY_AUTH_TOKEN") and not file.is_file():
        raise UserError(
            f"executor=ray_cluster: no token in RAY_AUTH_TOKEN or {file}. Set the one that the cluster was "
            "started with. A cluster without a token runs code for anyone who can reach it. If yours has "
            "none on purpose, set RAY_AUTH_MODE=disabled"
        )
    os.environ["RAY_AUTH_MODE"] = "token"


def n_cpus(config: ExecutorConfig) -> int:
    """Return the number of processors for a local Ray instance."""
    return max(config.num_cpus or usable_processors(), config.partitions)


def start_local(config: ExecutorConfig) -> None:
    """Start a Ray that belongs to this process.

    Raises:
        ExecutorStartError: it does not start.
    """
    invent_token()
    settings = WORKER_ENVIRONMENT | LOCAL_SETTINGS | {"RAY_TMPDIR": folder_for_sockets()}
    inherited = {k: v for k, v in settings.items() if k not in os.environ}
    os.environ.update(inherited)  # in a runtime environment it would cost workers a second each
    try:
        start_head(
            num_cpus=n_cpus(config),
            object_store_memory=config.object_store_mb * MIB,
            include_dashboard=config.dashboard,
        )
    except Exception as error:  # Ray also raises plain `Exception`
        raise ExecutorStartError(what="Ray", reason=first_line(error)) from error
    finally:
        for name in inherited:
            del os.environ[name]


@contextmanager
def link_to_cluster(address: str, needs: Needs, name: str = "") -> Iterator[RayLink]:
    """Connect to a cluster, to which this machine belongs, and have it fetch our code and the model.

    Raises:
        UserError: the token is missing.
        RayUnreachable: there is no such cluster.
    """
    place = os.environ.get("RAY_ADDRESS", address) if address == "auto" else address
    if "://" in place:
        raise UserError(f"RAY_ADDRESS: {NO_RAY_CLIENT}")
    find_token()
    with closing(RayLink(os.environ, name)) as link:
        with TemporaryFolder() as temporary:
            packed = Path(temporary, PACKED)
            packed.mkdir()
            (packed / "__init__.py").touch()
            if needs.pack is not None:
                needs.pack(packed)
            code = {"py_modules": [str(PACKAGE), str(packed)], "excludes": NOT_SHIPPED}
            try:
                _expect_listener(place)
                link.connect(
                    address, code | for_a_cluster(link.offer, WORKER_ENVIRONMENT | SPARE_WATCHER)
                )
            except (OSError, ValueError) as error:
                raise RayUnreachable(place=place, reason=first_line(error)) from error
        yield link


@contextmanager
def link_to_shared(shared: SharedRay, name: str, nice: int = 0) -> Iterator[RayLink]:
    """Connect to the Ray of `up`, and see that it starts a worker in this command's Python.

    Raises:
        ExecutorStartError: it does not. The cause says why.
    """
    with ExitStack() as stack:
        try:
            if not shared.address:
                raise ConnectionError(shared.trouble)
            _expect_listener(shared.address)
            link = stack.enter_context(closing(RayLink(shared.environment(), name)))
            link.connect(
                shared.address, for_this_machine(link.offer), nice, trial_seconds=SHARED_SECONDS
            )
        except OSError as error:
            raise ExecutorStartError(what="Ray", reason=first_line(error)) from error
        yield link


def _expect_listener(place: str) -> None:
    if ":" in place:  # Ray itself tries for minutes
        host, _, port = place.rpartition(":")
        socket.create_connection((host.strip("[]"), int(port)), CONNECT_SECONDS).close()

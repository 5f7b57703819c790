"""The running model processes of this process, each in its own copy of the project."""

from __future__ import annotations

import sys
from collections.abc import Hashable, Iterable
from contextlib import suppress

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed, QuorumlabError
from quorumlab.sim_core.user_models.host import SPARES, Host, key_of
from quorumlab.sim_core.user_models.model_process.calling.loading import parts_of
from quorumlab.sim_core.user_models.model_process.messages import Description
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.user_models.shared_libraries import (
    Offer,
)
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import Version

MAX_HOSTS = 4
_hosts: dict[Hashable, Host] = {}


def adopt(host: Host, version: Version) -> None:
    """Let a host serve a version with the files of its copy, in place of any earlier host."""
    host.checkout.version = version
    if (earlier := _hosts.pop(host.key, None)) is not None:
        earlier.close()
    _hosts[host.key] = host
    if len(_hosts) > MAX_HOSTS:
        _hosts.pop(next(iter(_hosts))).close()


def host_of(settings: ExternalSettings) -> Host:
    """Return the host of a model's version.

    Raises:
        WorkspaceError: the stored version is incomplete.
    """
    host = _hosts.get(key_of(settings))
    if host is None or host.checkout.version.id != settings.frozen:
        store = VersionStore(settings.workspace)
        version = store.version(settings.frozen)
        adopt(host := Host(settings, version, store), version)
    return host


def offers_for(points: Iterable[ExternalSettings]) -> tuple[Offer, ...]:
    """Return an offer for each version of some points whose libraries this process has had imported."""
    wanted = {(key_of(point), point.frozen) for point in points}
    offers = []
    for host in list(_hosts.values()):
        model = host.key, host.checkout.version.id
        if host.libraries is not None and model in wanted:
            offers.append(Offer(model, host.libraries, host.library_process))
    return tuple(offers)


def expect_next_version(settings: ExternalSettings) -> None:
    """Have the libraries of a Python model imported now, for the next host that is made."""
    location, _ = parts_of(settings.program) or ("", "")
    with suppress(QuorumlabError):  # the next host reports what is still wrong then
        if location.endswith(".py") and (key := key_of(settings)) not in SPARES:
            close_spares()
            store = VersionStore(settings.workspace)
            SPARES[key] = Host(settings, store.version(settings.frozen), store).as_spare()


def close_spares() -> None:
    """End the processes of `expect_next_version`."""
    while SPARES:
        SPARES.popitem()[1].close()


def take_host(settings: ExternalSettings) -> Host:
    """Return a host that no other version of the model will replace. The caller closes it.

    Raises:
        WorkspaceError: the stored version is incomplete.
    """
    return _hosts.pop(host_of(settings).key)


def described(host: Host) -> Description:
    """Return a model's parameters, capabilities and libraries.

    Raises:
        ConfigurationError: the model cannot be loaded.
    """
    try:
        return host.process().description
    except ModelFailed as error:
        advice = f"\nThe model runs in {host.python or sys.executable}. Use --python to choose another interpreter"
        is_missing = "ModuleNotFoundError" in str(error)
        raise ConfigurationError(
            f"{host.program}: {error}",
            code="model-not-loaded",
            subjects=(host.program,),
            advice=advice * is_missing,
        ) from error

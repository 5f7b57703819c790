"""Settings that a process inherits: what libraries would fail with is corrected, the rest stays."""

from __future__ import annotations

import os
from pathlib import Path
from urllib.request import getproxies, proxy_bypass

import httpx
import pytest

from quorumlab.flows.environment import correct_inherited_settings
from tests.support.services.refusing_proxy import VARIABLES


@pytest.fixture(autouse=True)
def _inherited(monkeypatch: pytest.MonkeyPatch) -> None:
    """Restore what a test changes."""
    for name in VARIABLES:
        monkeypatch.delenv(name, raising=False)  # on Windows, its twin in capitals has gone with it
    for name in ("no_proxy", "NO_PROXY", "HTTP_PROXY", "ALL_PROXY", "SSL_CERT_FILE"):
        monkeypatch.setenv(name, "")


@pytest.mark.parametrize("name", ["no_proxy", "NO_PROXY"])
def test_the_loopback_is_reached_without_a_proxy(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.setenv("HTTP_PROXY", "http://proxy.example:3128")
    monkeypatch.setenv(name, "intranet.example")
    correct_inherited_settings()
    direct = ("127.0.0.1", "localhost", "::1", "intranet.example")
    assert all(proxy_bypass(host) for host in direct)
    assert not proxy_bypass("example.org")
    assert getproxies()["http"] == "http://proxy.example:3128"


def test_no_proxy_at_all_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "*")
    correct_inherited_settings()
    assert os.environ["no_proxy"] == "*"


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("ALL_PROXY", "socks://127.0.0.1:9/"),
        ("ALL_PROXY", "socks5h://127.0.0.1:9"),
        ("SSL_CERT_FILE", "/no/such/file.pem"),
    ],
)
def test_clients_start_with_settings_that_they_do_not_understand(
    monkeypatch: pytest.MonkeyPatch, name: str, value: str
) -> None:
    monkeypatch.setenv(name, value)
    correct_inherited_settings()
    httpx.Client().close()


def test_settings_that_can_be_used_stay(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    certificates = tmp_path / "company.pem"
    certificates.touch()
    settings = {
        "SSL_CERT_FILE": str(certificates),
        "ALL_PROXY": "http://proxy.example:3128",
    }
    for name, value in settings.items():
        monkeypatch.setenv(name, value)
    correct_inherited_settings()
    assert {name: os.environ[name] for name in settings} == settings


@pytest.mark.parametrize("is_installed", [False, True])
def test_script_keeps_jupyters_backend_only_if_it_has_it(monkeypatch, is_installed):
    inline = "module://matplotlib_inline.backend_inline"
    monkeypatch.setenv("MPLBACKEND", inline)
    monkeypatch.setattr("quorumlab.flows.environment.find_spec", lambda _: is_installed)
    correct_inherited_settings()
    assert os.environ["MPLBACKEND"] == (inline if is_installed else "Agg")

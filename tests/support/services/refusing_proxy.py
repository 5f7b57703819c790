"""A pytest plug-in: every process of the tests gets a proxy on loopback that refuses all requests.

A request that reaches the proxy would have left this machine. It fails the test that was running.
"""

import os
import socketserver
import tempfile
import threading
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.parse import urlsplit

import certifi
import pytest

PROXIES = ("http_proxy", "https_proxy", "all_proxy")
LOOPBACK = "127.0.0.1,localhost,::1"
VARIABLES = [case(name) for name in (*PROXIES, "no_proxy") for case in (str.lower, str.upper)]
TRUSTED = os.environ.get("SSL_CERT_FILE") or certifi.where()
INDEX_VARIABLES = ("PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL", "UV_DEFAULT_INDEX", "UV_INDEX_URL")
PROXY = pytest.StashKey()


class Refusal(socketserver.StreamRequestHandler):
    def handle(self):
        self.server.requests.append(self.rfile.readline().decode(errors="replace").strip())
        while self.rfile.readline().strip():
            pass
        self.wfile.write(b"HTTP/1.1 403 Tests stay on this machine\r\nContent-Length: 0\r\n\r\n")


class RefusingProxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Refusal)
        self.requests = []

    @property
    def environment(self):
        address = f"http://127.0.0.1:{self.server_address[1]}"
        return {name: address if name.lower() in PROXIES else LOOPBACK for name in VARIABLES}

    def take_requests(self):
        """Return the first line of each request since the last call."""
        taken, self.requests = self.requests, []
        return taken


@contextmanager
def refusing_proxy():
    """Yield a proxy that this process and its children use."""
    with (
        RefusingProxy() as proxy,
        pytest.MonkeyPatch.context() as patch,
        _one_certificate() as file,
    ):
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        for name, value in (proxy.environment | {"SSL_CERT_FILE": file}).items():
            patch.setenv(name, value)
        try:
            yield proxy
        finally:
            proxy.shutdown()


@contextmanager
def _one_certificate():
    """Each HTTP client loads all trusted certificates for each proxy, which takes 0.1 s. None is needed."""
    with tempfile.TemporaryDirectory() as folder:
        first, end, _ = certifi.contents().partition("-----END CERTIFICATE-----")
        Path(folder, "one.pem").write_text(f"{first}{end}\n")
        yield str(Path(folder, "one.pem"))


def proxy_variables():
    """Return what a program needs that does not inherit the environment of its test."""
    return {k: value for k, value in os.environ.items() if k in (*VARIABLES, "SSL_CERT_FILE")}


@pytest.fixture(scope="module")
def package_index():
    """Let a module's tests install packages. Other hosts stay closed, and CI draws none of them."""
    addresses = " ".join(os.environ.get(name, "") for name in INDEX_VARIABLES).split()
    hosts = ["pypi.org", "files.pythonhosted.org", *(urlsplit(a).hostname for a in addresses)]
    with pytest.MonkeyPatch.context() as patch:
        for name in ("no_proxy", "NO_PROXY"):
            patch.setenv(name, ",".join([LOOPBACK, *filter(None, hosts)]))
        patch.setenv("SSL_CERT_FILE", TRUSTED)
        yield


def pytest_configure(config):
    """Only a process that runs tests gets a proxy. With pytest-xdist, that is each worker."""
    if getattr(config.option, "dist", "no") == "no" and not config.option.collectonly:
        stack = ExitStack()
        config.add_cleanup(stack.close)
        config.stash[PROXY] = stack.enter_context(refusing_proxy())


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item):
    try:
        return (yield)
    finally:
        if requests := item.config.stash[PROXY].take_requests():
            pytest.fail("requests to other machines:\n" + "\n".join(requests), pytrace=False)

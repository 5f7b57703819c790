"""A pytest plug-in: every process of the tests gets a proxy on loopback that refuses all requests.

A request that reaches the proxy would have left this machine. It fails the test that was running.
"""

import os
import socketserver
import threading
from contextlib import contextmanager

import pytest

PROXIES = ("http_proxy", "https_proxy", "all_proxy")
LOOPBACK = "127.0.0.1,localhost,::1"
VARIABLES = [case(name) for name in (*PROXIES, "no_proxy") for case in (str.lower, str.upper)]
OF_THE_MACHINE = {name: os.environ.get(name, "") for name in VARIABLES}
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
    with RefusingProxy() as proxy, pytest.MonkeyPatch.context() as patch:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        for name, value in proxy.environment.items():
            patch.setenv(name, value)
        try:
            yield proxy
        finally:
            proxy.shutdown()


def pytest_configure(config):
    if getattr(config.option, "dist", "no") != "no":  # each worker of pytest-xdist has its own
        return
    context = refusing_proxy()
    config.stash[PROXY] = context.__enter__()
    config.add_cleanup(lambda: context.__exit__(None, None, None))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item):
    try:
        return (yield)
    finally:
        if requests := item.config.stash[PROXY].take_requests():
            pytest.fail("requests to other machines:\n" + "\n".join(requests), pytrace=False)

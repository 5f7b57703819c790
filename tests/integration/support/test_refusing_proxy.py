"""A request to another machine fails its test, also if a child process makes it and ignores the error."""

import subprocess
import sys

import pytest
from playwright.sync_api import Error

from tests.support.browser.fixtures import chromium, page
from tests.support.docs.pages import ROOT
from tests.support.services.refusing_proxy import PROXY

__all__ = ["chromium", "page"]
# Only 127.0.0.1 is exempt. So this address needs the proxy, and stays on this machine without it.
OTHER = "127.0.0.2:9"
TESTS = f"""
import subprocess, sys

def test_loud():
    for scheme in ("http", "https"):
        ask = f"import urllib.request as u; u.urlopen('{{scheme}}://{OTHER}')"
        subprocess.run([sys.executable, "-c", ask])

def test_quiet():
    pass
"""


def test_request_of_a_child_process_fails_its_test_alone(tmp_path):
    (tmp_path / "test_it.py").write_text(TESTS)
    options = ("--disable-plugin-autoload", "-p", "tests.support.services.refusing_proxy")
    (tmp_path / "pytest.ini").touch()
    command = [sys.executable, "-m", "pytest", *options, tmp_path]
    said = subprocess.run(command, cwd=ROOT, capture_output=True, text=True).stdout
    assert "ERROR at teardown of test_loud" in said
    assert f"GET http://{OTHER}" in said
    assert f"CONNECT {OTHER}" in said
    assert "2 passed, 1 error" in said


def test_browser_resolves_no_other_host(page, pytestconfig):
    """Without its rules, it would take any name below localhost for the loopback."""
    port = pytestconfig.stash[PROXY].server_address[1]
    for host in ("other.localhost", "127.0.0.2"):
        with pytest.raises(Error, match="ERR_NAME_NOT_RESOLVED"):
            page.context.new_page().goto(f"http://{host}:{port}")

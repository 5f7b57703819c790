"""A shell for the commands that need a checkout."""

from __future__ import annotations

import os
import secrets
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.commands.program import COMMAND, PATIENCE_SECONDS, kill_everything
from tests.support.docs.pages import ROOT

INHERITED = (
    "COMPOSE_",
    "RAY_",
    "PREFECT_",
    "PYTEST_",
    "MAKE",
    "QUORUMLAB_WORK",
    "QUORUMLAB_LEDGER",
)
"""Variables that must not reach the commands."""


class Shell:
    """Bash in a temporary copy of the checkout."""

    def __init__(self, folder: Path) -> None:
        """Run commands in `folder`."""
        self.folder = folder
        name = f"test-{secrets.token_hex(4)}"
        self.environment = {
            **{k: v for k, v in os.environ.items() if not k.startswith(INHERITED)},
            "COMPOSE_PROJECT_NAME": f"quorumlab-{name}",
            "PATH": f"{COMMAND.parent}{os.pathsep}{os.environ['PATH']}",
            "PREFECT_HOME": str(folder / "prefect_home"),
            "QUORUMLAB_TAG": name,
            "KUBECONFIG": str(folder / "kubeconfig"),
            "KUBECACHEDIR": str(folder / "kubecache"),
        }

    def attempt(self, script: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a script up to its first failure. It has no terminal, so prompts read `typed`."""
        return subprocess.run(
            ["bash", "-ec", script],
            cwd=self.folder,
            env=self.environment,
            input=typed,
            capture_output=True,
            text=True,
            start_new_session=True,
            check=False,
        )

    def run(self, script: str, typed: str = "") -> str:
        """Run a script that must succeed, and return its output."""
        done = self.attempt(script, typed)
        assert done.returncode == 0, f"{script}:\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def require(self, *commands: str) -> None:
        """Skip the test unless all commands succeed."""
        for command in commands:
            if (done := self.attempt(command)).returncode:
                pytest.skip(f"`{command}` failed: {done.stderr.strip()}")

    @contextmanager
    def serve(self, command: str, ready: str) -> Iterator[None]:
        """Start a server, wait until the command `ready` succeeds, and kill it at the end."""
        log = self.folder / f"server-{secrets.token_hex(4)}.log"
        with (
            log.open("w") as output,
            subprocess.Popen(
                ["bash", "-ec", command],
                cwd=self.folder,
                env=self.environment,
                stdout=output,
                stderr=output,
            ) as server,
        ):
            try:
                end = time.monotonic() + PATIENCE_SECONDS
                while self.attempt(ready).returncode:
                    assert server.poll() is None, log.read_text()
                    assert time.monotonic() < end, log.read_text()
                    time.sleep(0.5)
                yield
            finally:
                kill_everything(server)


def copy_checkout(folder: Path) -> Shell:
    """Return a shell in a copy of the tracked files, which exclude the user's compose.env."""
    for name in Shell(ROOT).run("git ls-files").splitlines():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, folder / name, follow_symlinks=False)
    return Shell(folder)

"""The Prefect server that a command starts for itself ends with the command, however that ends."""

from __future__ import annotations

from pathlib import Path

import psutil

from tests.support.commands.program import Program


def test_a_killed_command_takes_its_server_with_it(tmp_path: Path) -> None:
    program = Program(tmp_path, {"QUORUMLAB_FAULT": "commit.begin:1:stop"})
    profiles = tmp_path / "prefect_home" / "profiles.toml"  # names a server that is not running
    profiles.parent.mkdir()
    profiles.write_text('active = "a"\n[profiles.a]\nPREFECT_API_URL = "http://127.0.0.1:9/api"\n')
    small = ("simulation={nodes: 6, steps: 4}", "executor=inline", "tracking=off")
    process = program.start("run", *small, "output={tables: false, plots: false}")
    command = psutil.Process(process.pid)
    program.wait_for(process, lambda: command.status() == psutil.STATUS_STOPPED)
    servers = command.children(recursive=True)
    assert any(
        "quorumlab.flows.services.temporary_server" in server.cmdline() for server in servers
    )
    command.kill()
    assert psutil.wait_procs(servers, timeout=60)[1] == []
    program.stop_all()
    assert "resumed" in program.run("reconcile", "--dry-run").stdout

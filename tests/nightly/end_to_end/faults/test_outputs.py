"""Real kills, Ctrl-C, full disks and rival commands while outputs are stored."""

import signal
import subprocess
from itertools import count

import pytest

from tests.support.commands.program import COMMAND, Program
from tests.support.commands.projects import SETTINGS
from tests.support.own_models.outputs import BEFORE, expect_outputs, expect_whole
from tests.support.services.ray_cluster import PRIVATE_MOUNTS, ray_cluster

RUN = ("run", "--model", "m.py:f", *SETTINGS, "experiment.replicates=2", "experiment.name=e")
KILLS = ("commit.rows:{}:kill", "write.exchange:{}:kill")
LARGE = 20 * 2**20


def project_in(folder, environment=None):
    folder.mkdir()
    for name, text in BEFORE.items():
        (folder / name).write_text(text)
    return Program(folder, environment or {})


def finish(program, *arguments, size=9):
    done = program.run(*arguments)
    assert done.returncode == 0, done.stderr
    expect_outputs(program.folder, size)


@pytest.mark.parametrize("fault", KILLS)
def test_kill_at_every_point(tmp_path, fault):
    for call in count(1):
        program = project_in(tmp_path / str(call))
        program.environment["QUORUMLAB_FAULT"] = fault.format(call)
        if program.run(*RUN).returncode != -signal.SIGKILL:
            break
        expect_whole(program.folder)
        del program.environment["QUORUMLAB_FAULT"]
        finish(program, *RUN)
    assert call > 1


def test_two_commands_at_once_leave_the_same_outputs(tmp_path):
    for attempt in range(5):
        program = project_in(tmp_path / str(attempt))
        rivals = [program.start(*RUN) for _ in range(2)]
        errors = [rival.communicate()[1] for rival in rivals]
        first, second = sorted(zip((rival.returncode for rival in rivals), errors, strict=True))
        assert first[0] == 0, first
        assert second[0] == 0, second
        expect_outputs(program.folder)


def test_disk_that_is_really_full(tmp_path):
    """The workspace is on a small disk of its own, which has room once the command has failed."""
    if subprocess.run([*PRIVATE_MOUNTS, "true"]).returncode:
        pytest.skip("a small disk needs user namespaces")
    project_in(tmp_path / "before")
    script = """
        mkdir disk; mount -t tmpfs -o size=3m none disk; cp before/* disk; cd disk
        "$@" && exit 9
        cp -r . ../stopped; mount -o remount,size=99m .
        "$@" && cp -r . ../finished
    """
    size = 400_000
    command = [COMMAND, *RUN, f"parameters.size={size}"]
    subprocess.run([*PRIVATE_MOUNTS, "sh", "-c", script, "sh", *command], cwd=tmp_path, check=True)
    expect_whole(tmp_path / "stopped", size)
    expect_outputs(tmp_path / "finished", size)


@pytest.mark.timeout(900)
def test_large_outputs_of_a_node_without_the_project_arrive_once(tmp_path):
    (here := tmp_path / "here").mkdir()
    command = (*RUN, "executor=ray_cluster", f"parameters.size={LARGE}")
    with ray_cluster() as cluster:
        cluster.add_node(here)
        for fault in ("commit.rows:1:kill", "write.exchange:1:kill"):
            variables = cluster.environment | {"RAY_ADDRESS": cluster.address}
            program = project_in(
                here / fault.replace(":", "-"), variables | {"QUORUMLAB_FAULT": fault}
            )
            assert program.run(*command).returncode != 0
            expect_whole(program.folder, LARGE)
            del program.environment["QUORUMLAB_FAULT"]
            finish(program, *command, size=LARGE)
            assert len({p.stat().st_ino for p in program.workspace.rglob("*.bin")}) == 2

"""Real kills, Ctrl-C, full disks and rival commands while outputs are delivered."""

import signal
import subprocess
from itertools import count

import pytest

from tests.support.commands.program import COMMAND, Program
from tests.support.commands.projects import SETTINGS
from tests.support.own_models.deliveries import BEFORE, expect_delivered_once, expect_whole
from tests.support.services.ray_cluster import PRIVATE_MOUNTS, ray_cluster

RUN = ("run", "--model", "m.py:f", *SETTINGS, "experiment.replicates=2", "experiment.name=e")
KILLS = (
    "deliver.begin:{}:kill",
    "deliver.file:{}:kill",
    "deliver.write:{}:kill",
    "deliver.written:{}:kill",
    "deliver.end:{}:kill",
)
LARGE = 20 * 2**20


def project_in(folder, environment=None):
    folder.mkdir()
    for name, text in BEFORE.items():
        (folder / name).write_text(text)
    return Program(folder, environment or {})


def finish(program, *arguments, size=9):
    done = program.run(*arguments)
    assert done.returncode == 0, done.stderr
    expect_delivered_once(program.folder, size)


@pytest.mark.parametrize("fault", KILLS)
def test_kill_at_every_point_of_a_delivery(tmp_path, fault):
    for call in count(1):
        program = project_in(tmp_path / str(call))
        program.environment["QUORUMLAB_FAULT"] = fault.format(call)
        if program.run(*RUN).returncode != -signal.SIGKILL:
            break
        expect_whole(program.folder)
        del program.environment["QUORUMLAB_FAULT"]
        finish(program, *RUN)
    assert call > 2


def test_two_commands_at_once_deliver_once(tmp_path):
    for attempt in range(5):
        program = project_in(tmp_path / str(attempt))
        rivals = [program.start(*RUN) for _ in range(2)]
        errors = [rival.communicate()[1] for rival in rivals]
        first, second = sorted(zip((rival.returncode for rival in rivals), errors, strict=True))
        assert first[0] == 0, first
        # A command that starts after the first delivery finds another input, and is refused.
        assert second[0] == 0 or (second[0] == 2 and "count.txt changed" in second[1]), second
        expect_delivered_once(program.folder)


def test_disk_that_is_really_full(tmp_path):
    """The project is on a small disk of its own, which has room once the command has failed."""
    if subprocess.run([*PRIVATE_MOUNTS, "true"]).returncode:
        pytest.skip("a small disk needs user namespaces")
    project_in(tmp_path / "before")
    script = """
        mkdir disk; mount -t tmpfs -o size=$1 none disk; cp before/* disk; cd disk; shift
        "$@" && exit 9
        cp -r . ../stopped; mount -o remount,size=99m .
        "$@" && cp -r . ../finished && mv ../workspace ../finished
    """
    for disk, size in (("300k", 50_000), ("3m", 400_000)):
        folder = tmp_path / disk
        folder.mkdir()
        (folder / "before").symlink_to(tmp_path / "before")
        command = [COMMAND, *RUN, f"parameters.size={size}", "workspace=../workspace"]
        subprocess.run(
            [*PRIVATE_MOUNTS, "sh", "-c", script, "sh", disk, *command], cwd=folder, check=True
        )
        assert not list((folder / "stopped").rglob(".quorumlab-*"))
        expect_whole(folder / "stopped", size)
        expect_delivered_once(folder / "finished", size)


@pytest.mark.timeout(900)
def test_large_outputs_of_a_node_without_the_project_arrive_once(tmp_path):
    (here := tmp_path / "here").mkdir()
    command = (*RUN, "executor=ray_cluster", f"parameters.size={LARGE}")
    with ray_cluster() as cluster:
        cluster.add_node(here)
        for fault in (
            "commit.rows:1:kill",
            "deliver.write:3:kill",
            "deliver.write:4:full",
            "deliver.end:1:interrupt",
        ):
            variables = cluster.environment | {"RAY_ADDRESS": cluster.address}
            program = project_in(
                here / fault.replace(":", "-"), variables | {"QUORUMLAB_FAULT": fault}
            )
            assert program.run(*command).returncode != 0
            expect_whole(program.folder, LARGE)
            del program.environment["QUORUMLAB_FAULT"]
            finish(program, *command, size=LARGE)
            assert [p.stat().st_size for p in program.workspace.rglob("*.bin")] == [LARGE] * 2

"""SLURM with two nodes on this machine, in a network of its own that has only the loopback."""

import os
import shutil
import socket
import subprocess
import time
from contextlib import contextmanager

import pytest

from tests.support.commands.program import COMMAND, PATIENCE_SECONDS, kill_everything
from tests.support.services.ray_cluster import PATIENT

SETTINGS = """
ClusterName=test
SlurmctldHost={host}(127.0.0.1)
AuthInfo=socket={folder}/munge.socket,cred_expire=10
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/%n
SlurmctldPidFile={folder}/controller.pid
SlurmdPidFile={folder}/%n.pid
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
SlurmdParameters=config_overrides
SchedulerParameters=sched_interval=5
TaskProlog={folder}/stagger
MailProg=/bin/true
NodeName=n1 NodeHostname={host} NodeAddr=127.0.0.1 Port=17001 CPUs=1 RealMemory=4000
NodeName=n2 NodeHostname={host} NodeAddr=127.0.0.1 Port=17002 CPUs=1 RealMemory=4000
PartitionName=all Nodes=ALL Default=YES
"""
STAGGER = '#!/bin/sh\n[ "$SLURMD_NODENAME" = n1 ] || sleep 20\n'
"""Nodes of Ray that start at the same moment on one machine choose the same name for their sockets."""
DAEMONS = """
ip link set lo up
ip address add 127.0.0.2/8 dev lo  # with 127.0.0.1 alone, SLURM resolves no address
mungekey --keyfile munge.key
munged --force --key-file "$PWD/munge.key" --socket "$PWD/munge.socket" --pid-file "$PWD/munge.pid" \
    --log-file "$PWD/munge.log" --seed-file "$PWD/munge.seed"
mkdir state n1 n2
slurmctld -D & slurmd -D -N n1 & slurmd -D -N n2 &
touch started
wait
"""


def wait_until(condition, seconds=PATIENCE_SECONDS):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end
        time.sleep(1)


@contextmanager
def slurm(folder):
    """Yield a function that runs a shell command as a user of the cluster, and returns its output."""
    if os.geteuid() or not all(
        map(shutil.which, ("slurmctld", "slurmd", "sbatch", "munged", "ip"))
    ):
        pytest.skip("needs root, and Debian's slurmctld, slurmd, slurm-client, munge and iproute2")
    (folder / "slurm.conf").write_text(SETTINGS.format(folder=folder, host=socket.gethostname()))
    (folder / "stagger").write_text(STAGGER)
    (folder / "stagger").chmod(0o755)
    environment = os.environ | PATIENT | {"SLURM_CONF": str(folder / "slurm.conf")}
    environment["PATH"] = os.pathsep.join([str(COMMAND.parent), environment["PATH"]])
    apart = [
        "unshare",
        "--net",
        "--pid",
        "--fork",
        "--mount-proc",
    ]  # all ends with the first process
    with subprocess.Popen([*apart, "bash", "-ec", DAEMONS], cwd=folder, env=environment) as daemons:

        def shell(command, cwd=folder):
            enter = ["nsenter", f"--net=/proc/{daemons.pid}/ns/net", "bash", "-ec", command]
            return subprocess.check_output(enter, cwd=cwd, env=environment, text=True)

        try:
            wait_until((folder / "started").exists, 30)
            wait_until(lambda: shell("sinfo --noheader --format '%D %t'").strip() == "2 idle", 60)
            yield shell
        finally:
            kill_everything(daemons)

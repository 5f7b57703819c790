"""Test hosts on one Linux machine, each with its own name, address, processes and /tmp.

They share one folder, which has the home of a user other than root. Their network has no route out.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import time
from contextlib import suppress
from functools import cache
from pathlib import Path

import psutil
import pytest

from tests.support.commands.program import COMMAND, PATIENCE_SECONDS
from tests.support.docs.pages import ROOT
from tests.support.services.ray_cluster import PATIENT

USER = 4321
NAMESPACES = ("--mount", "--uts", "--ipc", "--net", "--pid")
BOOT = """
hostname "$0"
for file in "$1"/etc/*; do mount --bind "$file" "/etc/${file##*/}"; done
mount -t tmpfs -o mode=755 none /run
for path; do mkdir -p "/run/kept$path"; mount --bind "$path" "/run/kept$path"; done
for path in /tmp /root /dev/shm; do mount -t tmpfs none $path; done
for path; do mkdir -p "$path"; mount --bind "/run/kept$path" "$path"; done
echo up
read -r
"""
"""The first process of a host. It ends with the tests' process, and the kernel then ends the others."""


def wait_until(condition, seconds=PATIENCE_SECONDS):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.5)


def expect_programs(*names):
    if sys.platform != "linux" or os.geteuid() or not all(map(shutil.which, names)):
        pytest.skip(f"test hosts need root on Linux, and {', '.join(names)}")
    if subprocess.run(["unshare", *NAMESPACES, "--fork", "true"], check=False).returncode:
        pytest.skip("test hosts need the right to make namespaces")


@cache
def compile_ray():
    """Write the bytecode of Ray's agent, which the hosts' user may not do.

    Without it, the agent needs twice as long to start, and a raylet waits only 15 s for it.
    """
    names = "ray aiohttp google grpc opencensus opentelemetry prometheus_client pydantic wcwidth"
    folders = [Path(sysconfig.get_path("purelib"), name) for name in names.split()]
    unused = "/ray/(air|data|llm|rllib|serve|train|tune)/"
    subprocess.run([sys.executable, "-m", "compileall", "-qq", "-x", unused, *folders], check=True)


class Hosts:
    """The first host has the switch."""

    def __init__(self, folder, names):
        expect_programs("ip", "unshare", "nsenter")
        self.folder, self.names, self.project = folder, names, folder / "a project's $HOME"
        self._started, self._first = [], {}
        self.environment = PATIENT | {
            "PATH": f"{COMMAND.parent}:/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": str(folder / "home"),
            "LANG": "C.UTF-8",
            "COLUMNS": "300",
        }
        folder.chmod(0o755)
        for each in (self.project, folder / "home", folder / "etc"):
            each.mkdir()
            os.chown(each, USER, USER)
        for file, text in {
            "hosts": "127.0.0.1 localhost\n"
            + "".join(f"10.77.0.{n} {x}\n" for n, x in enumerate(names, 1)),
            "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
            "resolv.conf": "nameserver 127.0.0.1\n",
            "passwd": f"root:x:0:0::/root:/bin/sh\nuser:x:{USER}:{USER}::{folder}/home:/bin/sh\n",
            "group": f"root:x:0:\nuser:x:{USER}:\n",
        }.items():
            if Path("/etc", file).exists():
                (folder / "etc" / file).write_text(text)

    def boot(self):
        compile_ray()
        kept = self.folder, ROOT, sys.prefix, sys.base_prefix
        for name in self.names:
            command = ["unshare", *NAMESPACES, "--kill-child", "--mount-proc", "bash", "-ec", BOOT]
            host = subprocess.Popen(
                [*command, name, *kept], stdin=subprocess.PIPE, stdout=subprocess.PIPE
            )
            self._started.append(host)
            assert host.stdout.readline() == b"up\n"
            (self._first[name],) = psutil.Process(host.pid).children()
        switch = self.names[0]
        self._ip(switch, "link add eth0 address 02:00:00:00:00:01 type bridge")
        for number, name in enumerate(self.names, 1):
            if name != switch:
                self._ip(
                    switch,
                    f"link add to-{name} type veth peer name eth0 netns {self._first[name].pid}",
                )
                self.restore_link(name)
            for words in (
                f"address add 10.77.0.{number}/24 dev eth0",
                "link set eth0 up",
                "link set lo up",
            ):
                self._ip(name, words)

    def _ip(self, host, words):
        subprocess.run(
            ["nsenter", f"--target={self._first[host].pid}", "--net", "ip", *words.split()],
            check=True,
        )

    def start(self, host, command, *, user=USER):
        """Start a shell command in the project's folder."""
        enter = [
            "nsenter",
            f"--target={self._first[host].pid}",
            *NAMESPACES,
            f"-S{user}",
            f"-G{user}",
        ]
        self._started.append(
            subprocess.Popen(
                [*enter, "env", f"--chdir={self.project}", "bash", "-ec", command],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
        )
        return self._started[-1]

    def run(self, host, command, *, code=0, user=USER):
        """Return what a shell command prints."""
        process = self.start(host, command, user=user)
        output = process.communicate()[0]
        assert process.returncode == code, output
        return output

    def processes_of_the_user(self, host):
        """Return them once the private copies are removed, which begins a second after a run."""
        listing = f"pgrep --list-full --uid {USER} --runstates D,R,S,T || true"
        wait_until(lambda: "rm -rf" not in self.run(host, listing, user=0))
        return self.run(host, listing, user=0)

    def cut_link(self, host):
        """Packets vanish, and neither side is told."""
        self._ip(self.names[0], f"link set to-{host} nomaster")

    def restore_link(self, host):
        self._ip(self.names[0], f"link set to-{host} master eth0 up")

    def kill(self, host):
        self.cut_link(host)
        self._first[host].kill()

    def close(self):
        for first in self._first.values():
            with suppress(psutil.NoSuchProcess):
                first.kill()
        for process in self._started:
            if process.returncode is None:
                process.communicate()

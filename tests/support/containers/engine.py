"""Podman with a store of its own, and quorumlab's image built in it. See `downloads.py`."""

import os
import resource
import shutil
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil
import pytest

from tests.support.containers import downloads
from tests.support.docs.pages import ROOT
from tests.support.hosts.network import wait_until

IMAGE = "docker.io/library/quorumlab:test"
SETTINGS = """
[containers]
# Podman's own defaults are higher than some machines allow.
default_ulimits = ["nofile={files}:{files}", "nproc=8192:8192"]
[network]
network_backend = "netavark"
network_config_dir = "{folder}/networks"
[engine]
runtime = "runc" # crun lacks the hybrid layout of control groups
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "{folder}/tmp"
"""
STORAGE = '[storage]\ndriver = "overlay"\ngraphroot = "{folder}/store"\nrunroot = "{folder}/run"\n'
OFFLINE = """
RUN rm -f /etc/apt/sources.list && mkdir -p /etc/uv \\
    && printf 'no-index = true\\nfind-links = ["/wheels"]\\n' > /etc/uv/uv.toml \\
    && printf '[global]\\nno-index = true\\nfind-links = /wheels\\n' > /etc/pip.conf
"""
POSTGRES = """
RUN groupmod --gid 999 --non-unique postgres && usermod --uid 999 --non-unique postgres \\
    && rm -r /var/lib/postgresql && install -d -o 999 -g 999 -m 700 /var/lib/postgresql/data \\
    && install -d -o 999 -g 999 /run/postgresql && ln -s /usr/lib/postgresql/*/bin/* /usr/local/bin
COPY start_postgres.sh /usr/local/bin/
ENV PGDATA=/var/lib/postgresql/data LANG=C.UTF-8
STOPSIGNAL SIGINT
ENTRYPOINT ["sh", "/usr/local/bin/start_postgres.sh"]
"""


class Engine:
    def __init__(self, folder):
        self.folder, files = folder, resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        (folder / "containers.conf").write_text(SETTINGS.format(folder=folder, files=files))
        (folder / "storage.conf").write_text(STORAGE.format(folder=folder))
        self.environment = os.environ | {
            "CONTAINERS_CONF": str(folder / "containers.conf"),
            "CONTAINERS_STORAGE_CONF": str(folder / "storage.conf"),
            "DOCKER_HOST": f"unix://{folder}/podman.sock",
        }

    def run(self, *command, given=None, check=True):
        """Return what a command has printed."""
        done = subprocess.run(
            list(map(str, command)),
            input=given,
            env=self.environment,
            capture_output=True,
            text=True,
        )
        assert not (check and done.returncode), (
            f"{command}:\n{done.stdout[-4000:]}\n{done.stderr[-4000:]}"
        )
        return done.stdout + done.stderr * (not check)

    def build(self, *options, given=None):
        offline = ["--pull-never", "--network=none", f"--volume={downloads.wheels()}:/wheels:ro"]
        self.run("podman", "build", "--format=docker", "--layers", *offline, *options, given=given)

    def build_images(self):
        for kind, recipe in (("python", OFFLINE), ("postgres", POSTGRES)):
            name, archive = downloads.base_image(kind), downloads.archive_of(kind)
            if downloads.IS_OFFICIAL:
                self.run("podman", "load", "--input", archive)
            else:
                path = "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
                self.run("podman", "import", "--change", path, archive, name)
            if kind == "python" or not downloads.IS_OFFICIAL:
                recipe = f"FROM {name}\n{recipe}"
                self.build("--tag", name, "--file=-", Path(__file__).parent, given=recipe)
        self.build("--tag", IMAGE, "--file", ROOT / "deployments/Dockerfile", ROOT)

    @contextmanager
    def checking_health(self):
        """Run the containers' own checks of health. Podman leaves that to systemd, which may be absent."""
        done = threading.Event()

        def check():
            while not done.wait(5):
                for state in ("starting", "unhealthy"):
                    for name in self.run("podman", "ps", "-q", f"--filter=health={state}").split():
                        self.run("podman", "healthcheck", "run", name, check=False)

        with ThreadPoolExecutor(1) as pool:
            checking = pool.submit(check)
            try:
                yield
            finally:
                done.set()
            checking.result()


def end_monitors(folder):
    """End the `conmon` of each `exec` in this store. Minutes later, it would mount the store again."""
    monitors = [
        process
        for process in psutil.process_iter(["name", "cmdline"], ad_value=())  # a zombie has none
        if process.info["name"] == "conmon" and f"{folder}/store" in process.info["cmdline"]
    ]
    for process in monitors:
        with suppress(psutil.NoSuchProcess):
            process.kill()
    psutil.wait_procs(monitors, timeout=30)


@contextmanager
def running_engine():
    """Yield an engine that has the images, and remove all that it has made afterwards."""
    has_programs = all(map(shutil.which, ("podman", "runc", "ip", "docker-compose", "kubectl")))
    if not has_programs or os.geteuid() or not downloads.wheels().exists():
        pytest.skip("make test-containers runs this")
    if subprocess.run(["ip", "route"], capture_output=True, check=True).stdout:
        pytest.skip("make test-containers runs this, in a network without a route out")
    with tempfile.TemporaryDirectory(prefix="podman-") as folder:  # sockets need a short path
        engine = Engine(Path(folder))
        command = ["podman", "system", "service", "--time=0", engine.environment["DOCKER_HOST"]]
        with subprocess.Popen(command, env=engine.environment) as service:
            try:
                wait_until(Path(folder, "podman.sock").exists)
                engine.build_images()
                yield engine
            finally:
                engine.run("podman", "pod", "rm", "--all", "--force", "--time=0", check=False)
                engine.run("podman", "rm", "--all", "--force", "--time=0", check=False)
                service.terminate()
                service.wait()
                end_monitors(folder)
                engine.run("podman", "unmount", "--all", check=False)
                engine.run("umount", f"{folder}/store/overlay", check=False)

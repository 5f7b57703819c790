"""Fetch all that the images are made of: `python -m tests.support.containers.downloads`.

This is the only step that uses the network. Images are then built and run in a network namespace without
a route out. By default, the two base images are stand-ins from Debian's packages and conda-forge's
Python, so no registry of images is needed. With BASE_IMAGES=official, they are pulled instead.
"""

import hashlib
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.docs.pages import ROOT

FOLDER = Path(os.environ.get("CONTAINER_CACHE") or "~/.cache/quorumlab-containers").expanduser()
IS_OFFICIAL = os.environ.get("BASE_IMAGES") == "official"
PACKAGES = {
    "python": "ca-certificates,netbase,tzdata,rsync",
    "postgres": "postgresql,postgresql-client",
}
LOCKS = ("requirements.lock", "requirements-bootstrap.lock")


def base_image(kind):
    """Return the name under which the Dockerfile or compose.yaml asks for a base image."""
    file = "Dockerfile" if kind == "python" else "compose.yaml"
    name = re.search(rf"\b{kind}:\d\S*", (ROOT / "deployments" / file).read_text())[0]
    return f"docker.io/library/{name}"


def archive_of(kind):
    name = base_image(kind).rpartition("/")[2].replace(":", "-")
    return FOLDER / f"{name}-{'official' if IS_OFFICIAL else 'stand-in'}.tar"


def python_version():
    """Return that of the base image."""
    return re.search(r":(\d+\.\d+)", base_image("python"))[1]


def wheels():
    locks = b"".join((ROOT / name).read_bytes() for name in LOCKS)
    return FOLDER / f"wheels-{python_version()}-{hashlib.sha256(locks).hexdigest()[:12]}"


def fetch_python(folder):
    """Install conda-forge's Python in a folder. Return the hooks that put it into /opt of an image."""
    create = [
        "micromamba",
        "create",
        "--yes",
        "--quiet",
        "--override-channels",
        "--channel=conda-forge",
    ]
    place = [f"--prefix={folder}/python", "--relocate-prefix=/opt/python"]
    subprocess.run([*create, *place, f"python={python_version()}"], check=True)
    return [
        f"copy-in {folder}/python /opt",
        'ln -s /opt/python/bin/python /opt/python/bin/python3 "$1/usr/local/bin"',
    ]


def make_stand_in(kind, file):
    options = ["--quiet", "--variant=apt", "--format=tar", f"--include={PACKAGES[kind]}"]
    with tempfile.TemporaryDirectory() as folder:
        if kind == "python":
            options += [f"--customize-hook={hook}" for hook in fetch_python(folder)]
        subprocess.run(["mmdebstrap", *options, "bookworm", file], check=True)


def fetch_base(kind, file):
    if not IS_OFFICIAL:
        make_stand_in(kind, file)
        return
    name = base_image(kind)
    if kind == "python":  # the Dockerfile installs rsync, which it cannot fetch later
        recipe = f"FROM {name}\nRUN apt-get update && apt-get install -y rsync && rm /etc/apt/sources.list.d/*"
        subprocess.run(["podman", "build", "--tag", name, "-"], input=recipe, text=True, check=True)
    else:
        subprocess.run(["podman", "pull", name], check=True)
    subprocess.run(["podman", "save", "--output", file, name], check=True)


def fetch_wheels(folder):
    if python_version() != "{}.{}".format(*sys.version_info):
        sys.exit(
            f"The image has Python {python_version()}. Use: make clean-venv test-containers PYTHON={python_version()}"
        )
    download = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--dest", folder]
    subprocess.run([*download, *(f"--requirement={ROOT / name}" for name in LOCKS)], check=True)
    subprocess.run([*download, "setuptools"], check=True)  # for packages without a wheel


def main():
    FOLDER.mkdir(parents=True, exist_ok=True)
    wanted = {archive_of(kind): lambda to, kind=kind: fetch_base(kind, to) for kind in PACKAGES}
    for path, fetch in (wanted | {wheels(): fetch_wheels}).items():
        if not path.exists():
            print(f"fetching {path}", flush=True)
            unfinished = path.with_name(f"unfinished-{path.name}")
            fetch(unfinished)
            unfinished.rename(path)


if __name__ == "__main__":
    main()

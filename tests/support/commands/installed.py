"""Install the wheel into an empty environment, without the network."""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from importlib.metadata import Distribution, distribution, distributions
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT


@pytest.fixture(scope="session")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the wheel, built from the source distribution once for all workers of a session."""
    own = tmp_path_factory.getbasetemp()
    shared = own.parent if "PYTEST_XDIST_WORKER" in os.environ else own
    with (shared / "dist.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (shared / "dist").exists():
            build = [
                sys.executable,
                "-m",
                "build",
                "--no-isolation",
                "--outdir",
                own / "built",
                ROOT,
            ]
            subprocess.run(build, check=True)
            (own / "built").rename(shared / "dist")
    return next((shared / "dist").glob("*.whl"))


def install(wheel: Path, folder: Path, extra: str = "") -> Program:
    """Return the installed program, in an empty folder.

    The packages that the wheel requires, and no others, are linked from the tests' environment.
    """
    environment, empty = folder / "environment", folder / "empty"
    venv.create(environment, symlinks=True)
    pip = [sys.executable, "-m", "pip", "--python", environment]
    compiling = "--compile" if sys.dont_write_bytecode else "--no-compile"
    offline = ("--quiet", "--no-index", "--no-deps")
    subprocess.run([*pip, "install", *offline, compiling, wheel], check=True)
    site = Path(sysconfig.get_path("purelib", "venv", {"base": str(environment)}))
    (ours,) = distributions(path=[str(site)])
    for package in map(distribution, required_by(ours, extra)):
        for name in {file.parts[0] for file in package.files or []} - {"..", "__pycache__"}:
            if not (site / name).exists():  # namespace packages share a folder
                (site / name).symlink_to(str(package.locate_file(name)))
    for template in Path(sys.prefix).glob(
        "*.db"
    ):  # tests/nightly/deployments/test_install.py has none
        shutil.copy(template, environment)
    empty.mkdir()
    return Program(empty, {"PYTHONPATH": ""}, command=environment / "bin" / "quorumlab")


def required_by(package: Distribution, extra: str) -> set[str]:
    """Return the names of a package's direct and indirect requirements."""
    waiting = [(package, extra)]
    seen: set[tuple[str, str]] = set()
    while waiting:
        package, extra = waiting.pop()
        for needed in map(Requirement, package.requires or []):
            if needed.marker is None or needed.marker.evaluate({"extra": extra}):
                new = {(needed.name, each) for each in needed.extras or [""]} - seen
                waiting += [(distribution(name), each) for name, each in new]
                seen |= new
    return {name for name, _ in seen}

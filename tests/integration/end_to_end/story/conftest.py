"""A project that `quorumlab init` has made, with quorumlab installed from its wheel, without extras."""

import os
import subprocess

import pytest

from tests.support.browser.fixtures import chromium, page, picture, serve
from tests.support.commands.inline import own_environment
from tests.support.commands.installed import install, wheel
from tests.support.services.workspace_services import Services, processes_of

__all__ = ["chromium", "page", "picture", "wheel"]


def installed_files(program):
    (package,) = program.command.parents[1].glob("lib/*/site-packages/quorumlab")
    files = (file for file in package.rglob("*") if "__pycache__" not in file.parts)
    return {file: file.read_bytes() for file in files if file.is_file()}


@pytest.fixture(scope="package")
def project(wheel, tmp_path_factory):
    with own_environment():
        yield from new_project(wheel, tmp_path_factory)


def new_project(wheel, tmp_path_factory):
    """Yield the program in a new project, which is committed to git. The installation must not change."""
    program = install(wheel, tmp_path_factory.mktemp("story"))
    before = installed_files(program)
    done = program.run("init", "fishery")
    assert done.returncode == 0, done.stderr
    program.environment |= {"PREFECT_HOME": str(program.folder / "prefect_home"), "COLUMNS": "200"}
    program.folder /= "fishery"
    del program.environment["PYTHONPATH"]  # from here on, its commands start warm
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for arguments in (["init"], ["add", "."], ["commit", "-m", "Start the project"]):
        subprocess.run([*git, *arguments], cwd=program.folder, check=True, capture_output=True)
    yield program
    program.stop_all()
    assert installed_files(program) == before


@pytest.fixture(scope="package")
def services(project):
    yield from services_of(project)


def services_of(project):
    """Yield a project's services between `up` and `down`, which must stop all of them."""
    project.environment["OF_SERVICE"] = "up"
    has_plots = bool(os.environ.get("QUORUMLAB_SCREENSHOTS"))
    project.environment["QUORUMLAB_OVERRIDES"] = (
        f"output.plots={has_plots} validation=off executor.num_cpus=1"
    )
    for program in serve(project):
        yield Services(program, ())
    assert processes_of(project) == []

"""Each test lets a release make a fault, and then follows docs/releases/ with today's code."""

from tempfile import TemporaryDirectory

import pytest

from tests.nightly.sim_core.compat.remedies.commands import released
from tests.support.commands.inline import own_environment


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """Work in an empty folder."""
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    with own_environment():
        yield tmp_path / "project"


@pytest.fixture(scope="session")
def v050(tmp_path_factory):
    with released("0f18191e", tmp_path_factory.mktemp("release")) as release:
        yield release


@pytest.fixture(scope="session")
def v040(tmp_path_factory):
    with released("e0139dfc", tmp_path_factory.mktemp("release")) as release:
        yield release


@pytest.fixture(scope="session")
def v030(tmp_path_factory):
    # It locks a new private copy too late, so in a shared TMPDIR another test could remove the copy.
    with (
        TemporaryDirectory() as own,
        released("cb6c1a75", tmp_path_factory.mktemp("release"), TMPDIR=own) as release,
    ):
        yield release


@pytest.fixture(scope="session")
def v020(tmp_path_factory):
    with released("9c10224", tmp_path_factory.mktemp("release")) as release:
        yield release


@pytest.fixture(scope="session")
def v010(tmp_path_factory):
    """Return the later of the two commits that were called 0.1.0."""
    with released("5c4aa13", tmp_path_factory.mktemp("release")) as release:
        yield release


@pytest.fixture(scope="session")
def first_release(tmp_path_factory):
    with released("ab4ed16", tmp_path_factory.mktemp("release"), ".", "flows.cli") as release:
        yield release

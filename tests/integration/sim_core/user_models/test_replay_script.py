"""`replay --script` gives the stored numbers without quorumlab. The nightly tests try all kinds."""

import pytest

from tests.support.commands.projects import shared_project
from tests.support.own_models.kinds_of_models import (
    FILES,
    expect_stored_numbers_and_unchanged_files,
)


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


@pytest.mark.parametrize("kind", ["nested", "script", "parameter_file"])
def test_script_gives_the_stored_numbers_and_changes_no_file(kind):
    expect_stored_numbers_and_unchanged_files(kind)

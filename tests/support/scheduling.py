"""A pytest plug-in that gives one worker the files that need Prefect's server or a warm `Program`.

Each worker starts its own, which takes half a minute. A file that is not recognised still works.
"""

import re
from functools import cache
from pathlib import Path

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.support.nightly import STORY

ROOT = Path(__file__).parents[2]
NEEDS_A_SERVER = re.compile(
    r"prefect_(api|here)|\bProgram\b|\(\s*program[,)]|(run|start)_process|die_at"
)


@cache
def _group_of(file):
    if file.startswith(STORY):
        return STORY
    return "servers" if NEEDS_A_SERVER.search((ROOT / file).read_text()) else file


class SharingServers(LoadFileScheduling):
    def _split_scope(self, nodeid):
        return _group_of(super()._split_scope(nodeid))


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    """Among all nightly tests, the group would keep one worker busy long after the others."""
    return SharingServers(config, log) if config.option.share is not None else None

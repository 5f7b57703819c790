"""Ray ignores a variable that it does not know, so a new version could drop one of ours unnoticed."""

import importlib.util
import re
from pathlib import Path

from quorumlab.flows import environment
from quorumlab.flows.services import ray_service
from quorumlab.tasks.executors.ray import link as ray_link
from quorumlab.tasks.executors.ray import start as ray_start

OURS = environment.SETTINGS | ray_service.DEFAULTS | ray_link.DEFAULTS | ray_start.LOCAL_SETTINGS
READERS = (
    "core/src/ray/raylet/raylet",
    "_private/*.py",
    "_private/accelerators/*.py",
    "_common/usage/*.py",
)


def test_installed_ray_knows_every_variable_that_we_set():
    folder = Path(importlib.util.find_spec("ray").origin).parent
    known = {
        name.decode()
        for pattern in READERS
        for file in folder.glob(pattern)
        for name in re.findall(rb"""(RAY_\w+)["'\0]""", file.read_bytes())
    }
    names = {name for name in OURS if name.startswith("RAY_")}
    assert "RAY_worker_niceness" in names
    assert names - known == set()

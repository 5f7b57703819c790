"""One module defines the stored details of a result."""

import re

from quorumlab.sim_core.model_interface.details import Details
from tests.support.docs.pages import ROOT


def test_each_key_that_the_source_uses_is_defined():
    files = (file for top in ("flows", "tasks", "sim_core") for file in (ROOT / top).rglob("*.py"))
    used = {
        k for file in files for k in re.findall(r'details(?:\[|\.get\()"(\w+)"', file.read_text())
    }
    assert {"seed", "length"} <= used <= Details.__annotations__.keys()

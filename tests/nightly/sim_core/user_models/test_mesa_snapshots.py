"""Mesa's examples resume from checkpoints. MESA_PYTHON names an interpreter with another Mesa."""

import os
import sys

import pytest
from mesa import examples

from tests.support.own_models.killed_models import check_resumes


@pytest.mark.parametrize("name", examples.__all__)
def test_killed_example_resumes(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    python = os.environ.get("MESA_PYTHON", sys.executable)
    check_resumes(f"{getattr(examples, name).__module__}:{name}", python, every=4, steps=12)

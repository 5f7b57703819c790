"""The oracle notices each of these faults, most of which 0.2.0 had, when it is put into a copy of the code."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import quorumlab
from tests.support.docs.pages import ROOT

SEARCH = """
import sys, tempfile
from tests.support.model_oracle.stories import try_model

for seed in range(1, 400):
    verdict = try_model(seed, tempfile.gettempdir())
    if any(sys.argv[1] in difference.rule for difference in verdict.differences):
        sys.exit(print(verdict))
sys.exit("no model has shown it")
"""
WORKER = "model_process"
FAULTS = {
    "twin streams": (f"{WORKER}/calling/seeds.py", "if is_plain or self._is_shared", "if True"),
    "run changed files": (
        "versions/private_copy/checkout.py",
        "now = stamp_of(path)",
        "now = stamp_of(os.path.realpath(path) if was and stat.S_ISDIR(was.mode) else path)",
    ),
    "run saw other files": (
        "versions/layout.py",
        "if stat.S_ISREG(mode) and",
        "if stat.S_ISREG(mode) and not path.name.startswith('.') and",
    ),
    "output differs": ("versions/private_copy/collection.py", "offset = first.size", "offset = 0"),
    "output truncated": (
        f"{WORKER}/serving/answering.py",
        "    end_program()\n",
        "    send(responses, last); os._exit(ANSWERED)\n",
    ),
    "other parameters": (
        "user_models/edits/editing.py",
        "file.edited(own) if own else contents[name]",
        "file.edited(own) if own and name != self.notebook else contents[name]",
    ),
    "script changed files": (
        "user_models/script/writer.py",
        "work_in_a_copy({relative_name(version.root, version.start)!r})",
        "''",
    ),
}
"""By the rule of the oracle that each breaks: a file of `sim_core`, a text in it, and its substitute."""


@pytest.mark.timeout(2_400)  # 399 models, at up to 6 s each
@pytest.mark.parametrize("rule", FAULTS)
def test_fault_is_found(rule, tmp_path):
    package = shutil.copytree(Path(quorumlab.__file__).parent, tmp_path / "code" / "quorumlab")
    name, right, wrong = FAULTS[rule]
    file = package / "sim_core" / name
    assert file.read_text().count(right) == 1
    file.write_text(file.read_text().replace(right, wrong))
    (tmp_path / "tmp").mkdir()
    variables = {"PYTHONPATH": str(package.parent), "TMPDIR": str(tmp_path / "tmp")}
    search = [sys.executable, "-c", SEARCH, rule]
    assert subprocess.run(search, cwd=ROOT, env=os.environ | variables).returncode == 0

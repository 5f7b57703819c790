"""`make test-old-python` runs the marked tests, and loses none of them to a skip."""

import os
import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT

pytestmark = pytest.mark.old_python_only
MARKED = "import pytest\n{}\n@pytest.mark.old_python_only({})\ndef test_marked(): {}\n"


def run_pytest(folder, source):
    (folder / "test_it.py").write_text(source)
    (folder / "test_unmarked.py").write_text("raise ImportError")
    variables = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "tests.support.old_python", "--old-python"],
        cwd=folder,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )


def test_only_marked_tests_run(tmp_path):
    done = run_pytest(tmp_path, MARKED.format("def test_other(): assert False", "", "pass"))
    assert (done.returncode, "1 passed, 1 deselected" in done.stdout) == (0, True), done.stdout


@pytest.mark.parametrize(
    "parts",
    [
        ("", "", "pytest.skip('no')"),
        ("", "numpy='0.1'", "pass"),
        ("pytest.importorskip('absent')", "", "pass"),
    ],
    ids=["in the test", "for a library", "of the module"],
)
def test_skip_fails(tmp_path, parts):
    done = run_pytest(tmp_path, MARKED.format(*parts))
    assert (done.returncode != 0, "allows no skip" in done.stdout) == (True, True), done.stdout

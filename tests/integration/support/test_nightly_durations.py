"""A nightly test without a duration is never drawn by CI, and the length of a night leaves it out."""

import subprocess
import sys

from tests.support.docs.pages import ROOT
from tests.support.nightly import recorded

UNTIMED = (
    "tests/nightly/deployments/test_pods.py",
    "tests/nightly/deployments/test_guide.py::test_compose_",
    "tests/nightly/deployments/test_guide.py::test_image_",
)
"""These need Kubernetes, or Docker's engine and a registry of images."""


def test_durations_are_recorded_for_exactly_the_nightly_tests():
    arguments = ["--collect-only", "--quiet", "-m", "nightly", "tests/nightly", "tests/integration"]
    command = [sys.executable, "-m", "pytest", *arguments]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    tests = {line for line in output.splitlines() if line.startswith("tests/") and "::" in line}
    timed = {name for name in recorded() if "::" in name}
    missing = {test for test in tests - timed if not test.startswith(UNTIMED)}
    assert not missing, "run these tests with --record-durations"
    assert not timed - tests, "delete these lines in tests/nightly/durations.json"

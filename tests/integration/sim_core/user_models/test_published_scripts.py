"""Scripts as they are published: they time themselves, and keep their results in arrays."""

import re
from pathlib import Path

import pytest

from tests.support.commands.projects import attempt, ran, shared_project

ONE = "experiment.replicates=1"
FILES = {
    "timed.py": "import time\nprint('value: 3')\nprint('duration:', time.perf_counter())\n",
    "curves.py": "import numpy\nsolution = numpy.array([[9.0, 1.0], [6.0, 4.0], [8.0, 2.0]])\n",
}


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_measured_duration_gets_a_note_and_no_warning():
    found = ran("--model", "timed.py", ONE, "check_seed=true")
    assert found.values("value") == [3]
    assert "note: Two runs with the same seed differ in duration" in found.said
    assert "warning" not in found.said


def test_advice_for_a_script_with_only_an_array_gives_its_result():
    done = attempt("--model", "curves.py", ONE)
    said = " ".join((done.out + done.err).split())
    Path("reporters.py").write_text(re.search(r"`(def .*?)`", said)[1])
    found = ran("--model", "curves.py", ONE, "collect.reporters=reporters.py")
    assert found.values("peak") == [4]

"""No run is reused after a change to an installed library that it has used."""

import shutil
from pathlib import Path

import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import results, write

SITE = Path("../site-packages")
TWO = "experiment.replicates=2"
LAZY = "def rank():\n    import solver\n    return solver.VALUE"
MODEL = (
    "import graphs\ndef f(): return graphs.rank()\nif __name__ == '__main__': print('result:', f())"
)


@pytest.fixture(autouse=True)
def _site(project, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str((project / SITE).resolve()))


def install(name, version, code):
    for path in SITE.glob(f"{name}*"):
        shutil.rmtree(path)
    write({SITE / name / "__init__.py": code, SITE / f"{name}-{version}.dist-info/METADATA": ""})


@pytest.mark.parametrize("model", ["m.py:f", "python m.py {seed}"])
def test_library_that_another_imports_at_its_first_call(model):
    write({"m.py": MODEL})
    install("graphs", "1.0", LAZY)
    install("solver", "1.0", "VALUE = 1")
    assert [results(model) for _ in range(2)] == [([1], 0), ([1], 1)]
    install("unused", "1.0", "")
    assert results(model) == ([1], 1)
    install("solver", "2.0", "VALUE = 9")
    assert results(model, TWO) == ([9, 9], 0)


def test_resume_refuses_another_version_of_such_a_library():
    write({"m.py": MODEL})
    install("graphs", "1.0", LAZY)
    install("solver", "1.0", "VALUE = 1")
    results("m.py:f", "experiment.name=a")
    install("solver", "2.0", "VALUE = 9")
    done = call("resume", "a", TWO, columns=400)
    assert (done.code, "the library solver, which is different now" in done.err) == (2, True)


@pytest.mark.parametrize("record", ["rates-0.1", "lab_rates-0.1"])
def test_large_file_of_a_package_that_is_installed_from_a_folder(record):
    code = "from pathlib import Path\nRATE = Path(__file__).with_name('table').read_bytes()[0]"
    write({"m.py": "import rates\ndef f(): return rates.RATE", SITE / "rates/__init__.py": code})
    about = SITE / f"{record}.dist-info"
    write({about / "direct_url.json": "{}", about / "RECORD": "rates/__init__.py,,"})
    for rate in (1, 9):
        (SITE / "rates/table").write_bytes(bytes([rate]) * 2_000_000)
        assert results("m.py:f") == ([rate], 0)

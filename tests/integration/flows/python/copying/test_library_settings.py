"""The settings that cells have made in a library reach the runs."""

import decimal
import runpy
import sys

import pytest

from quorumlab import UserError
from quorumlab.flows.python.copying.model_file import model_file
from tests.integration.flows.python.copying.test_ways import sweep
from tests.support.commands.projects import write
from tests.unit.flows.python.copying.test_model_file import WORKSPACE, notebook  # noqa: F401 - a fixture

LIBRARY = """
    class Config:
        options = {"bits": 32, "order": 1}
        def update(self, name, value): self.options[name] = value
    config, digits, scale = Config(), 1, 1
    def set_scale(value):
        global scale
        scale = value
    def state(): return [config.options["bits"], config.options["order"], digits, scale]
"""
MODEL = "import numerics\ndef f(): return numerics.state()"
CELLS = {
    "assignment": (["numerics.digits = 5", "numerics.digits += 1"], [32, 1, 6, 1]),
    "latest call": (["numerics.set_scale(2)", "numerics.set_scale(3)"], [32, 1, 1, 3]),
    "cell run again": (
        ["numerics.set_scale(2)", "numerics.set_scale(3)", "numerics.set_scale(2)"],
        [32, 1, 1, 2],
    ),
    "variable": (["N = 4", "numerics.set_scale(N)", "N = 4"], [32, 1, 1, 4]),
    "two options": (
        ["from numerics import config", "config.update('bits', 64)", "config.update('order', 2)"],
        [64, 2, 1, 1],
    ),
}


@pytest.fixture(autouse=True)
def _library(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"site-packages/numerics.py": LIBRARY})
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    with decimal.localcontext():
        yield
    sys.modules.pop("numerics", None)


def with_new_libraries(file):
    file.write()
    sys.modules.pop("numerics", None)
    with decimal.localcontext(decimal.Context()):
        return str(runpy.run_path(str(file.path))["f"]())


@pytest.mark.parametrize("name", CELLS)
def test_run_has_the_settings_of_the_cells(notebook, name):  # noqa: F811
    cells, expected = CELLS[name]
    file = model_file("f", notebook(MODEL, *cells), {}, WORKSPACE)
    assert with_new_libraries(file) == str(expected)


def test_precision_of_decimals_reaches_the_run(notebook):  # noqa: F811
    model = notebook(
        "from decimal import *\ngetcontext().prec = 3", "def f(): return 1 / Decimal(3)"
    )
    assert with_new_libraries(model_file("f", model, {}, WORKSPACE)) == "0.333"


def test_repeated_cells_and_settings_for_display_do_not_change_the_file(notebook):  # noqa: F811
    cells = "import numpy as np, warnings, os", "numerics.set_scale(2)"
    before = model_file("f", notebook(MODEL, *cells), {}, WORKSPACE).text
    others = "np.set_printoptions(precision=8)", "data = [1]", "np.setdiff1d(data[:], [2])"
    assert model_file("f", notebook(*cells, *others), {}, WORKSPACE).text == before


def test_setting_below_the_running_line_is_left_out(notebook):  # noqa: F811
    model = notebook(
        f"{MODEL}\nfrom {model_file.__module__} import model_file",
        "f.file = model_file('f', (lambda: numerics.state()), {}, None)\nnumerics.set_scale(2)",
    )
    assert "set_scale" not in model.file.text


@pytest.mark.parametrize(
    "cells",
    [["for n in (2, 3): numerics.set_scale(3)"], ["N = 2", "numerics.set_scale(N)", "N = 3"]],
)
def test_uncertain_call_is_refused_until_it_is_made_plainly(notebook, cells):  # noqa: F811
    with pytest.raises(UserError, match=r"set_scale.*would not reach the runs.*literal values"):
        sweep(notebook(MODEL, *cells))
    file = model_file("f", notebook("numerics.set_scale(7)"), {}, WORKSPACE)
    assert with_new_libraries(file) == "[32, 1, 1, 7]"


def test_imported_model_is_refused_if_it_would_miss_a_setting(notebook, monkeypatch, tmp_path):  # noqa: F811
    write({"uses_numerics.py": MODEL})
    monkeypatch.syspath_prepend(tmp_path)
    model = notebook("import numerics, numpy\nfrom uses_numerics import f", "numpy.seterr()")
    assert sweep(model).result == [32, 1, 1, 1]
    with pytest.raises(UserError, match=r'numerics.digits = 5.*model="uses_numerics.py:f"'):
        sweep(notebook("numerics.digits = 5"))
    del sys.modules["numerics"], sys.modules["uses_numerics"]
    assert sweep("uses_numerics.py:f").result == [32, 1, 1, 1]

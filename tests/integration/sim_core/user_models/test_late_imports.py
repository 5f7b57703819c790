"""A library that runs import late is imported once, unless the import could depend on the run."""

import hashlib
import json
import os
import random
import subprocess
import sys
from pathlib import Path

import pytest

from quorumlab.sim_core.model_process.serving.late_imports import PARTS_OF_NUMPY
from quorumlab.tasks.execution.progress import isolation_cost
from tests.support.commands.projects import ran, write

pytestmark = pytest.mark.cold_models

MODEL = """
def run(x=0, seed=0):
    {before}
    import simkit
    simkit.calls.append(x)
    return {{"y": simkit.VALUE + x, "calls": len(simkit.calls)}}
"""
ORDERS = ("0,1,2", "2,1,0")


@pytest.fixture(autouse=True)
def _folders(tmp_path, monkeypatch):
    site = tmp_path / "site-packages"
    site.mkdir()
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(site), os.environ.get("PYTHONPATH", "")]))


def install(source, name="simkit"):
    Path(f"../site-packages/{name}.py").write_text(f"{source}\ncalls = []\n")


def sweep(order, *overrides):
    settings = ("experiment.replicates=1", "check_seed=false", "fresh=true", *overrides)
    done = ran("-m", "--model", "m.py:run", f"parameters.x={order}", *settings)
    pairs = zip(map(int, order.split(",")), done.runs, strict=True)
    own = ("y", "calls", "imported")
    return {x: {k: v for k, v in run["metrics"].items() if k in own} for x, run in pairs}


def by_hand(x):
    code = f"import json, m; print(json.dumps(m.run({x})))"
    printed = subprocess.run([sys.executable, "-B", "-c", code], capture_output=True, check=True)
    return json.loads(printed.stdout.splitlines()[-1])


COUNTING = """
import sys

def run(x=0, seed=0):
    before = set(sys.modules)
    {statement}
    return {{"imported": len(set(sys.modules) - before)}}
"""


@pytest.mark.parametrize(
    "statement",
    ["import numpy as np; np.random.default_rng(seed)", "import email.message", "import simkit"],
)
def test_only_the_first_run_imports_a_library(statement):
    install("import fractions, os\nVALUE = os.sep")
    write({"m.py": COUNTING.format(statement=statement)})
    first, *later = (metrics["imported"] for metrics in sweep("0,1,2,3").values())
    assert first > 0
    assert later == [0, 0, 0]


@pytest.mark.parametrize(
    ("top", "is_shared"), [("import numpy", True), ("", False)], ids=["at the top", "in the run"]
)
def test_script_that_sets_a_variable_stops_only_the_sharing_of_numpy_itself(top, is_shared):
    model = top + COUNTING.format(statement="import numpy; numpy.random.default_rng(seed)")
    write({"m.py": model, "plot.py": "import os\nos.environ['MPLBACKEND'] = 'agg'"})
    imported = [metrics["imported"] > 0 for metrics in sweep("0,1,2").values()]
    assert imported == [True, not is_shared, not is_shared]


def test_file_that_costs_the_runs_much_time_is_named_with_advice_that_works(monkeypatch):
    def said(top):
        write({"m.py": top + MODEL.format(before="")})
        arguments = ("--model", "m.py:run", "experiment.replicates=4", "check_seed=false")
        return ran(*arguments, "fresh=true").said

    install("import time\ntime.sleep(0.2)\nimport colorsys\nVALUE = 1")
    write({"plots.py": "import os\nos.environ['MPLBACKEND'] = 'agg'"})
    assert "plots.py" not in said("")
    monkeypatch.setattr(isolation_cost, "NOTABLE_SECONDS", 0.3)
    assert said("").count("because plots.py may set an environment variable") == 1
    assert "plots.py" not in said("import simkit")


SYMPY_RANDOM = "import random\nrng = random.Random()\nseed = rng.seed\nrandom = rng.random"
"""The part of SymPy's module that matters here."""


@pytest.mark.parametrize(
    "top", ["", "import sympy.core.random as r; r.random()"], ids=["late", "top"]
)
def test_generator_of_sympy_gets_a_seed_in_each_run(top):
    Path("../site-packages/sympy/core").mkdir(parents=True)
    install("", "sympy/__init__")
    install(SYMPY_RANDOM, "sympy/core/random")
    body = "import sympy.core.random as r; return {'y': r.random()}"
    write({"m.py": f"{top}\ndef run(seed=0):\n    {body}"})
    runs = ran("--model", "m.py:run", "experiment.seeds=[1,2,3]", "experiment.replicates=3").runs

    def documented(seed):
        digest = hashlib.sha256(f"{seed}/sympy.core.random".encode()).digest()
        return random.Random(f"sympy/{int.from_bytes(digest[:4], 'little') % 2**31}").random()

    assert [run["metrics"]["y"] for run in runs] == [documented(seed) for seed in (1, 2, 3)]


def test_parts_of_numpy_read_no_variable_and_add_no_warning_filter():
    code = f"""
import os, warnings, numpy
filters = list(warnings.filters)
type(os.environ).__getitem__ = lambda _, name: exit(f"has read {{name}}")
import {", ".join(PARTS_OF_NUMPY)}
assert warnings.filters == filters
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")


def test_library_of_a_reporter_is_imported_once_too():
    install("VALUE = 1")
    reporter = """
        import sys

        def imported(result):
            was_imported = "simkit" in sys.modules
            import simkit
            return float(not was_imported)
    """
    write({"m.py": "def run(x=0, seed=0): return {'y': x}", "measures.py": reporter})
    results = sweep("0,1,2", "collect.reporters=measures.py")
    assert [metrics["imported"] for metrics in results.values()] == [1, 0, 0]


@pytest.mark.parametrize(
    "library",
    [
        "import threading, time\nthreading.Thread(target=time.sleep, args=[9], daemon=True).start()",
        "print('greeting: 1')",
        "import random\nrandom.random()",
        "import random\nOWN = random.Random()",
        "import os\nos.environ['SIMKIT'] = '1'",
        "open('m.py').close()",
    ],
    ids=["thread", "print", "draw", "generator", "variable", "project"],
)
def test_library_that_does_more_than_define_things_is_imported_by_each_run(library):
    install(library)
    write({"m.py": COUNTING.format(statement="import simkit")})
    assert all(metrics["imported"] for metrics in sweep("0,1,2").values())


@pytest.mark.parametrize(
    ("library", "before"),
    [
        (
            "import os\nVALUE = int(os.environ.get('SIMKIT_MODE', 0))",
            "if x == 1: import os; os.environ['SIMKIT_MODE'] = '50'",
        ),
        ("from simconf import MODE as VALUE", "import simconf; simconf.MODE = 50 * (x == 1)"),
        (
            "import os\nVALUE = 50 * os.getcwd().endswith('data')",
            "if x == 1: import os; os.chdir('data')",
        ),
        ("VALUE = 0", "if x == 1: import sys; sys.path.insert(0, 'data')"),
    ],
    ids=["variable", "setting of another library", "folder", "own module of that name"],
)
def test_result_does_not_depend_on_which_run_comes_first(library, before, request):
    install(library)
    install("MODE = 0", "simconf")
    write({"m.py": MODEL.format(before=before), "data/notes.txt": ""})
    if "own module" in request.node.name:
        write({"data/simkit.py": "VALUE = 50\ncalls = []"})
    expected = {x: by_hand(x) for x in range(3)}
    assert expected[1] == {"y": 51, "calls": 1}
    for order in ORDERS:
        assert sweep(order) == expected


@pytest.mark.parametrize(
    "script", ["", "import os; os.environ['A'] = '1'"], ids=["plain", "variable"]
)
def test_module_that_a_library_imports_hides_no_own_module(script):
    source = """
        import sys
        import numpy

        def run(x=0, seed=0):
            if x == 1:
                sys.path.insert(0, "data")
                import secrets
                return {"y": getattr(secrets, "RATE", -1)}
            return {"y": numpy.random.default_rng(1).random()}
        """
    write({"m.py": source, "data/secrets.py": "RATE = 42", "other.py": script})
    expected = {x: by_hand(x) for x in range(3)}
    assert expected[1] == {"y": 42}
    for order in ORDERS:
        assert sweep(order) == expected


def test_namesake_that_a_library_does_not_import_leaves_it_shared():
    install("VALUE = 1")
    write({"m.py": COUNTING.format(statement="import simkit"), "data/calendar.py": ""})
    assert [metrics["imported"] for metrics in sweep("0,1,2").values()] == [1, 0, 0]


def test_library_adds_its_warning_filter_after_that_of_each_run():
    source = """
        import warnings

        def run(x=0, seed=0):
            warnings.simplefilter("error")
            import numpy
            try:
                warnings.warn("numpy.dtype size changed")  # NumPy ignores this one
            except Warning:
                return {"y": 1}
            return {"y": 0}
        """
    write({"m.py": source})
    assert sweep(ORDERS[0]) == dict.fromkeys(range(3), by_hand(0))


def test_own_module_that_is_imported_late_starts_afresh():
    write({"m.py": MODEL.format(before=""), "simkit.py": "VALUE = 7\ncalls = []"})
    assert sweep(ORDERS[0]) == {x: {"y": 7 + x, "calls": 1} for x in range(3)}


def test_generator_of_a_late_library_gets_the_same_seed_in_every_run():
    source = "def run(x=0, seed=0):\n    import numpy\n    return {'y': numpy.random.random()}"
    write({"m.py": source})
    assert len({metrics["y"] for metrics in sweep(ORDERS[0]).values()}) == 1

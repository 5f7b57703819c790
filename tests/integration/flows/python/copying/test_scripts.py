"""A model of a script gives in the runs what it gives by hand, at the place of the call."""

import decimal
import linecache
import os
import runpy
import sys
import threading
import warnings
from pathlib import Path
from textwrap import dedent, indent

import numpy as np
import pytest

import quorumlab
from quorumlab import UserError
from quorumlab.flows.python.copying.model_file import model_file
from quorumlab.flows.python.copying.top_level import ABOUT_TOP_LEVEL
from tests.support.commands.projects import write

QUICK = (
    *("executor=inline", "tracking=off", "output.plots=false", "validation=off"),
    *("check_seed=false", "output.tables=false"),
)
GUARD = 'if __name__ == "__main__":'
RATES = """
    RATE, TABLE, RULES = 1, {"a": 1}, []
    def set_rate(rate):
        global RATE
        RATE = rate
    class Config:
        n = 1
        def load(self, **values):
            for name, value in values.items():
                setattr(self, name, value)
    config = Config()
    def rule(function):
        RULES.append(function)
        return function
"""
CARRIED = {
    "values and objects under the guard": (
        (
            "import dataclasses, numpy as np\n@dataclasses.dataclass\nclass S: price: float = 1\n"
            "s, demand, T = S(), np.ones(3), {'a': 1}\nclass g: beds = 1\n"
            "def f(): return s.price * demand.mean() * T['a'] * g.beds"
        ),
        "s = S(5); demand *= 2; T.update(a=3); g.beds = 7\nsweep(f)",
    ),
    "loaded by a function that main calls": (
        (
            "DATA = None\ndef load():\n global DATA\n DATA = [4]\ndef f(): return DATA[0]\n"
            "def main():\n load()\n sweep(f)"
        ),
        "main()",
    ),
    "command line read at the top": (
        "import sys\nN = int(sys.argv[1]) if sys.argv[1:] else 1\ndef f(): return N",
        "sweep(f)",
    ),
    "drawn once at the top": ("import random\nN = random.random()\ndef f(): return N", "sweep(f)"),
    "drawn by a library, beside a logger": (
        "import logging, networkx\nlog = logging.getLogger('shop')\nlog.setLevel(5)\nG = networkx.gnm_random_graph(50, 99)\ndef f(): return log.name and sum(a * b for a, b in G.edges)",
        "sweep(f)",
    ),
    "defined in main": ("def main(n):\n def f(): return n\n sweep(f)", "main(3)"),
    "without a guard": ("N = 1\ndef f(): return N\nN = 2\nsweep(f)", "pass"),
    "a loop that sets another module": (
        "import rates\nfrom rates import TABLE\ndef f(): return rates.RATE * TABLE['a']",
        "for r in (2, 3):\n rates.RATE = r; TABLE['a'] += 4\n sweep(f)",
    ),
    "a table of another module, filled in a loop": (
        "import rates\ndef f(): return sum(rates.TABLE.values()) + len(rates.RULES)",
        "for k in 'ab': rates.TABLE[k] = 5\nrates.RULES.append(1); sweep(f)",
    ),
    "set before another module reads it": (
        "import rates\nrates.RATE = 5\nfrom town import size\nN = 1\ndef f(): return size() * N",
        "N = 2; sweep(f)",
    ),
    "settings of libraries": (
        (
            "import decimal, numpy as np\nfrom decimal import *\ngetcontext().prec = 3\n"
            "def f(): return float(Decimal(1) / 3) + (np.geterr()['over'] == 'raise')"
        ),
        "np.seterr(over='raise'); sweep(f)",
    ),
    "a variable of the environment": (
        "import os\ndef f(): return int(os.environ['BEDS'])",
        "for n in '23':\n os.environ['BEDS'] = n\n sweep(f)",
    ),
    "a module that only registers": (
        "import rates\nimport plugin\nN = 1\ndef f(): return len(rates.RULES) * N",
        "N = 2; sweep(f)",
    ),
    "a module from another folder, imported late": (
        "import sys\nsys.path.insert(0, 'lib')\ndef f():\n import far\n return far.N",
        "sweep(f)",
    ),
    "files beside the script": (
        (
            "from pathlib import Path\nHERE = Path(__file__).parent\n"
            "def f(): return len((HERE / 'rates.py').read_text() + Path(__file__).with_name('town.py').read_text())"
        ),
        "sweep(f)",
    ),
}
IMPORTED = {
    "a method that sets up an object": "from rates import config\nconfig.load(n=4)\ndef f(): return config.n",
    "functions by their names": "import sys\ndef g(): return 5\ndef f(): return getattr(sys.modules[__name__], 'g', int)()",
    "the script's own name": "from pathlib import Path\ndef f(): return len(Path(__file__).stem)",
    "globals()": "N = 3\ndef f(): return globals()['N']",
    "a decorator that registers": "import rates\n@rates.rule\ndef g(): return 8\ndef f(): return rates.RULES[0]()",
}
LOCKED = (
    "import threading\nLOCK, N, L = threading.Lock(), 1, [1]\ndef f():\n with LOCK: return N * L[0]"
)


@pytest.fixture
def script(tmp_path, monkeypatch):
    """Return a function that executes a script, whose `sweep(f)` checks the runs against `f()`."""

    def sweep(model, *overrides, expected=None, **keywords):
        done = quorumlab.run(*QUICK, *overrides, model=model, **{"replicates": 1} | keywords)
        experiments.append(done)
        assert {*done.runs["result"]} == {expected or model()}

    def execute(top, guarded, file="study.py", guard=GUARD):
        text = f"{top}\n{guard}\n{indent(guarded, '    ')}\n"
        Path(file).write_text(text)
        os.utime(file, (1e9, 1e9))  # before this process began
        linecache.checkcache()
        monkeypatch.syspath_prepend(Path(file).absolute().parent)
        with np.errstate(), decimal.localcontext(), warnings.catch_warnings():
            warnings.simplefilter("ignore", ResourceWarning)
            runpy.run_path(
                str(Path(file).absolute()), {"sweep": sweep, "experiments": experiments}, "__main__"
            )
        return experiments[-1]

    experiments = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("BEDS", "1")
    monkeypatch.setattr(sys, "argv", ["study.py", "9"])
    write(
        {
            "rates.py": RATES,
            "town.py": "import rates\nfrom rates import RATE\ndef size(): return RATE\ndef a(): return rates.TABLE['a']",
            "plugin.py": "import rates\nrates.rule(len)",
            "lib/far.py": "N = 11",
        }
    )
    yield execute
    for name in ("rates", "town", "plugin", "far"):
        sys.modules.pop(name, None)


def file_of(results):
    return Path(results.config.program.rpartition(":")[0]).name


def is_imported(results):
    return file_of(results) == "study.py" or ABOUT_TOP_LEVEL in Path("f_from_cells.py").read_text()


def said(capsys):
    return " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("name", CARRIED)
def test_runs_get_what_the_script_has(script, name, capsys):
    assert file_of(script(*CARRIED[name])) == "f_from_cells.py"
    assert "reach the runs" not in capsys.readouterr().out


@pytest.mark.parametrize("name", IMPORTED)
def test_script_whose_guard_changes_nothing_is_imported(script, name, capsys):
    assert is_imported(script(IMPORTED[name], "sweep(f)"))
    assert "The runs import" not in capsys.readouterr().out


@pytest.mark.parametrize(
    "change",
    [
        "N = 2",
        "globals().update(N=2)",
        "L[0] = 2",
        "def g():\n global N\n N = 2\ng()",
    ],
)
def test_script_that_changes_a_value_is_never_imported(script, change):
    with pytest.raises(UserError, match="LOCK, which f reads"):
        script(LOCKED, f"{change}\nsweep(f)")


def test_script_is_imported_if_its_guard_leaves_the_values_as_they_were(script):
    assert is_imported(script(LOCKED, "print(N, len(L)); N = len(sorted(L)); sweep(f)"))


@pytest.mark.parametrize(
    ("top", "line"),
    [
        ("import rates\ndef f(): return rates.RATE", "rates.set_rate(2)"),
        ("from rates import config\ndef f(): return config.n", "config.load(n=2)"),
        (
            "import numpy as np\ndef f(): return len(np.geterr()['over'])",
            "if f(): np.seterr(all='raise')",
        ),
    ],
)
def test_change_that_a_function_makes_reaches_the_runs(script, top, line):
    script(f"{top}\ndef main():\n {line}\n sweep(f)", "main()")


def test_settings_that_a_helper_has_changed_reach_an_imported_model(script):
    town = """
        import json, pathlib
        SETTINGS = json.loads(pathlib.Path("settings.json").read_text())
        def simulate(size=1000): return size * SETTINGS["tax"]
    """
    write({"town.py": town, "settings.json": '{"tax": 0.1}'})
    top = "import town\ndef configure(settings, **values): settings.update(values)"
    script(top, "configure(town.SETTINGS, tax=0.3); sweep(town.simulate, expected=300)")


def test_other_lines_are_not_repeated_and_do_not_count(script, capsys):
    top = "import numpy as np\nA = np.ones((2, 2))\nopen('log', 'a').write('x')\ndef f(): return A.sum()"
    script(top, "np.fill_diagonal(A, 3); sweep(f)")
    script(top, "np.fill_diagonal(A, 3); unread = 1; sweep(f, replicates=2)")
    assert "(1 reused)" in capsys.readouterr().out
    assert Path("log").read_text() == "xx"


@pytest.mark.nightly_except("work")
@pytest.mark.parametrize("start", [".", "work"])
def test_paths_from_the_script_lead_into_each_run_s_copy(script, start, tmp_path, monkeypatch):
    top = """
        import os, pathlib
        OUT, TEXT = pathlib.Path(__file__).parent / "count.txt", os.path.abspath("other.txt")
        def f():
            before = OUT.exists() + os.path.exists(TEXT)
            OUT.write_text("1"), pathlib.Path(TEXT).write_text("2")
            return before
    """
    (models := tmp_path / "models").mkdir()
    Path(start).mkdir(exist_ok=True)
    monkeypatch.chdir(start)
    call = "import quorumlab; done = quorumlab.run(*%r, model=f, replicates=3); assert not done.runs['result'].any()"
    with pytest.raises(IndexError):  # it has not called `sweep`
        script(dedent(top), call % (QUICK,), models / "study.py")
    outputs = Path("workspace/experiments").glob("*/files/*/0/**/*.txt")
    assert {file.name: file.read_text() for file in outputs} == {"count.txt": "1", "other.txt": "2"}
    assert not (models / "count.txt").exists()
    assert str(tmp_path) not in (models / "f_from_cells.py").read_text()


@pytest.mark.nightly
def test_edit_under_the_guard_extends_the_experiment(script, capsys):
    top = (
        "RUNS = %d\nA = [1]\ndef f(): return A[0]\ndef main(): sweep(f, name='e', replicates=RUNS)"
    )
    script(top % 1, "main()")
    assert is_imported(script(top % 2, "print('again'); main()"))
    assert "2 of 2 runs finished (1 reused)" in said(capsys)


def test_no_run_finishes_from_what_a_pilot_call_has_left_unseen(script, capsys):
    """The pilot call leaves the town as it was, so only the file's comment changes afterwards."""
    top = "class P: pass\nTOWN = [P()]\nTOWN[0].n = 0\ndef f(n=1):\n max(TOWN).n += n\n return TOWN[0].n"
    failing = f"import quorumlab; failed = quorumlab.run(*{QUICK}, model=f, replicates=2, name='e')"
    check = "assert failed.state == 'failed' and {*failed.runs['state']} == {'failed'}"
    again = "TOWN[0].n = 0\nsweep(f, name='e', replicates=2, expected=1)"
    script(top, f"f(0)\n{failing}\n{check}\n{again}", guard="if True:")
    assert "called before this experiment, and changes TOWN. Every" in said(capsys)


def test_pilot_call_keeps_the_runs_of_a_model_that_only_reads(script, capsys):
    top = "import numpy as np\nA = np.ones(3)\ndef f(): return A.sum()"
    script(
        top,
        "sweep(f, name='e', expected=3); f(); sweep(f, name='e', replicates=2)",
        guard="if True:",
    )
    assert "2 of 2 runs finished (1 reused)" in said(capsys)


def test_run_that_resumes_from_a_warm_up_has_changed_nothing(script):
    top = """
        import pandas as pd
        T = pd.DataFrame({"a": [1, 2], "b": ["x", "y"]})
        class f:
            def __init__(self): self.tax, self.result = 0, 0
            def step(self): self.result += int(T.a.sum()) + self.tax
    """
    call = f"quorumlab.run(*{QUICK}, 'checkpoint.every=2', model=f, replicates=1, steps=5, intervention=change)"
    guarded = f"import quorumlab; f().step(); change = dict(step=4, tax=[1, 2, 3])\nexperiments.append({call})"
    assert list(script(dedent(top), guarded, guard="if True:").runs["result"]) == [16, 17, 18]


def test_two_programs_take_turns_at_one_file(tmp_path, monkeypatch):
    def second():
        with files[1].in_place():
            seen.append(files[1].path.read_text())

    monkeypatch.chdir(tmp_path)
    files, seen = (
        [model_file("f", None, {"p": {"a": n}}, tmp_path / "workspace") for n in (111, 222)],
        [],
    )
    with files[0].in_place():
        (other := threading.Thread(target=second)).start()
        other.join(0.2)
        assert "111" in files[0].path.read_text()
    other.join()
    assert "222" in seen[0]
    with pytest.raises(UserError, match="at the same moment"), files[0].in_place():
        files[1].write()  # as from a host that does not see the lock

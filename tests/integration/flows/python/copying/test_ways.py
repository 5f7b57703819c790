"""A model of a script or of cells gets to a new import with the numbers that it gives by hand.

No experiment is started. `sweep` chooses the way, and imports the chosen file with new modules, as a
run does.
"""

import linecache
import os
import random
import re
import runpy
import sys
from pathlib import Path
from textwrap import indent
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import patch

import numpy as np
import pytest

from quorumlab.flows.python.arguments.overrides import Arguments
from quorumlab.flows.python.copying.top_level import ABOUT_TOP_LEVEL
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.model_process.kinds.copied_variables import (
    expecting_no_change,
    variables_in_doubt,
)
from quorumlab.sim_core.model_process.protocol import Unusable
from tests.support.commands.projects import write
from tests.unit.flows.python.copying.test_model_file import notebook  # noqa: F401 - a fixture

MODULES = {
    "config": """
        import collections, dataclasses, enum, random, types
        import numpy as np
        Kind = enum.Enum("Kind", "A B")
        SMALL = {"beds": 1}
        SETTINGS = {"ward": {"beds": 1, "staff": [1, {"night": 1}]}, "usual": SMALL}
        WARDS, BY_KIND = [{"beds": 1}, {"beds": 1}], {Kind.A: [0], Kind.B: [1]}
        @dataclasses.dataclass(slots=True)
        class Desk:
            n: int = 1
        class Clinic:
            rooms = {"n": 1}
            def __init__(self):
                self.desk, self.door = Desk(), types.SimpleNamespace(n=1)
        CLINIC, GRID, RNG = Clinic(), np.ones((2, 2)), random.Random(1)
        QUEUE, COUNTS, NAMES = collections.deque([1]), collections.Counter(a=1), {"a"}
        STREAMS, LOG, N_CALLS, CURRENT = {"a": np.random.default_rng(1)}, {"seen": []}, 0, None
        def ward(): return SETTINGS["ward"]
        def count():
            global N_CALLS
            N_CALLS += 1
            return N_CALLS
        def see():
            LOG["seen"].append(1)
            return len(LOG["seen"])
        def use(ward):
            global CURRENT
            CURRENT = ward
        def noise(): return random.random()
        def chosen(ward):
            use(ward)
            return ward
        class Stop:
            every = []
            def __init__(self): self.every.append(self)
        class Rule:
            known = {}
            def __init_subclass__(cls): cls.known[cls.__name__] = cls
        CACHE = {}
        def cached(n):
            if n not in CACHE:
                CACHE[n] = 2 * n
            return CACHE[n]
    """,
    "engine": """
        import config
        from config import *
        STAFF = SETTINGS["ward"]["staff"]
        def go():
            return repr((SETTINGS, SMALL, STAFF, WARDS, BY_KIND, Clinic.rooms, vars(CLINIC),
                         GRID.tolist(), QUEUE, COUNTS, sorted(NAMES)))
    """,
    "town": "",
}
ALIASES = {
    "dictionary": ("x = config.SETTINGS['ward']", "x['beds'] = 7"),
    "whole variable": ("x = config.SETTINGS", "x['ward']['staff'][0] = 7"),
    "nested": ("x = config.SETTINGS['ward']['staff'][1]", "x['night'] = 7"),
    "part and whole": ("y = config.ward(); x = y['staff']", "y['beds'] = 7; x[0] = 8"),
    "from an imported name": ("from config import WARDS; x = WARDS[1]", "x['beds'] = 7"),
    "in a list of the script": ("x = [w for w in config.WARDS]", "x[1]['beds'] = 7"),
    "in a class of the script": ("class x: ward = config.ward()", "x.ward['beds'] = 7"),
    "default": ("def x(ward=config.ward()): ward['beds'] = 7", "x()"),
    "bound method": ("x = config.ward()['staff'].append", "x(7)"),
    "key without a literal": ("x = config.BY_KIND[config.Kind.B]", "x[0] = 7"),
    "class attribute": ("x = config.Clinic.rooms", "x['n'] = 7"),
    "object with slots": ("x = config.CLINIC.desk", "x.n = 7"),
    "object of a library": ("x = config.CLINIC.door", "x.n = 7"),
    "array": ("x = config.GRID", "x[0] = 7"),
    "view": ("x = config.GRID[1]", "x[0] = 7"),
    "containers": (
        "x = config.QUEUE, config.COUNTS, config.NAMES",
        "x[0].append(7); x[1]['a'] = 7; x[2].add('b')",
    ),
    "changed before": ("x = config.ward(); x['staff'].append(5)", "x['beds'] = 7"),
    "changed, and read by its module only": ("x = config.ward(); x['beds'] = 5", "pass"),
    "changed in a loop": ("x = config.WARDS\nfor w in x: w['beds'] = 5", "pass"),
    "a part replaced": ("x = config.SETTINGS; x['usual'] = {'beds': 5}", "x['usual']['beds'] += 2"),
    "also stored by a call": (
        "x = config.ward(); config.CURRENT is config.use(x)",
        "x['beds'] = 7",
    ),
}
STATES = {
    "waits": "waits = []\ndef f():\n waits.append(1)\n return len(waits)",
    "totals": "totals = {'a': {'n': 0}}\ndef f():\n t = totals['a']\n t['n'] += 1\n return totals['a']['n']",
    "n": "n = 0\ndef g():\n global n\n n += 1\ndef f():\n g()\n return n",
    "counts": "import collections\ncounts = collections.Counter()\ndef f():\n counts.update('a')\n return counts['a']",
    "A.made": "class A:\n made = 0\n def __init__(self): type(self).made += 1\ndef f(): return A().made",
    "A.every": "class A:\n every = []\n def __init__(self): self.every.append(1)\ndef f():\n A()\n return len(A.every)",
    "Person.n": "import argparse\nclass Person(argparse.Namespace):\n n = 0\n def __init__(self):\n  self.__setattr__('me', id(self))\n  Person.n += 1\ndef f(): return Person().n",
    "Row.n": "class Row(dict):\n n = 0\n def __init__(self): Row.n += 1\ndef f():\n Row.fromkeys('a')\n return Row.n",
    "ids": "import itertools\nids = itertools.count(1)\ndef f(): return next(ids)",
    "stats.seen": "class S:\n def add(self): self.seen += 1\nstats = S()\nstats.seen = 0\ndef f():\n stats.add()\n return stats.seen",
    "heap": "import heapq\nheap = []\ndef push(to): heapq.heappush(to, 1)\ndef f():\n push(heap)\n return len(heap)",
    "grid": "import numpy as np\ngrid = np.zeros(2)\ndef f():\n grid[1:] += 1\n return grid.sum()",
    "memo": "def f(memo=[]):\n memo.append(1)\n return len(memo)",
    "seen": "import config\nseen = config.LOG['seen']\ndef f():\n seen.append(1)\n return len(seen)",
    "LOG": "import config\nlog = config.LOG\ndef f(): return log and config.see()",
    "jobs": "jobs = [7]\ndef work(queue):\n n = 0\n while queue: n += queue.pop() // 7\n return n\ndef f(): return work(jobs)",
    "NET": "NET = None\ndef f(n=1):\n global NET\n is_new = NET is None\n if is_new: NET = [n]\n return is_new + 0",
    "town": "import networkx as nx\ntown = nx.path_graph(2)\ndef f():\n n = min(n for n in town if not town.nodes[n])\n town.nodes[n]['ill'] = True\n return n + 1",
    "roads": "import networkx as nx\nroads = nx.Graph([(0, 1, {'cars': 0})])\ndef f():\n roads.edges[0, 1]['cars'] += 1\n return roads.size('cars')",
    "arrivals": "arrivals = iter([1])\ndef f(): return sum(arrivals)",
}
"""Models that return 1 at their first call, by the variable that holds their state."""
WITHOUT_STATE = {
    "cleared first": "L = []\ndef f():\n L.clear()\n L.append(1)\n return len(L)",
    "assigned first": "n = 0\ndef f():\n global n\n n = 0\n n += 1\n return n",
    "reset by a helper": "class A: n = 0\ndef reset(): A.n = 0\ndef f():\n reset()\n A.n += 1\n return A.n",
    "cleared last": "L = []\ndef f():\n L.append(1)\n n = len(L)\n L.clear()\n return n",
    "recursive": "L = []\ndef g(n): return n and g(n - 1)\ndef f():\n L.clear()\n L.append(g(3))\n return len(L)",
    "only written": "log, n = [], 0\ndef f():\n global n\n n += 1\n log.append(1)\n return 1",
    "overwritten": "P = {'a': 0, 'b': 0}\ndef f():\n P['a'] = 1\n return sum(P.values())",
    "own copy": "P = {'a': 0}\ndef f():\n own = dict(P)\n own['a'] += 1\n return own['a']",
    "of instances": "class A:\n L = []\n def __init__(self):\n  self.L = []\n  self.L.append(1)\ndef f(): return len(A().L)",
    "prints": "import sys\ndef f(): return print(file=sys.stderr) or 1",
    "imported anew": "import config\ndef f(): return config.count() * config.see()",
    "generator that is seeded": "import random\nrng = random.Random()\ndef f():\n rng.seed(1)\n return rng.randint(1, 1)",
}
HIDDEN_STATES = {
    "TOWN": "import random\nTOWN = [{'n': 0}]\ndef f():\n random.choice(TOWN)['n'] += 1\n return TOWN[0]['n']",
    "g.town": "class P: n = 0\nclass g: town = [P()]\ndef f():\n p = max(g.town)\n p.n += 1\n return p.n",
    "f.__defaults__": "def f(town=[[]]):\n min(town).append(1)\n return len(town[0])",
    "A": "import numpy as np\nA = np.zeros(1)\ndef f(): return np.add(A, 1, out=A)[0]",
    "T": "import pandas as pd\nT = pd.DataFrame({'a': [0], 'b': ['x']})\ndef f():\n t = max([T])\n t['a'] += 1\n return T.a[0]",
    "G": "import networkx as nx\nG = nx.path_graph(1)\ndef f():\n for _, d in G.nodes(data=True): d['n'] = d.get('n', 0) + 1\n return d['n']",
    "DESKS": "import config\nDESKS = [config.Desk(0)]\ndef f():\n max(DESKS).n += 1\n return DESKS[0].n",
}
"""Like `STATES`, but only a run shows the change."""
ONLY_READ = {
    "table": "import pandas as pd\nT = pd.DataFrame({'a': [1, 2], 'b': ['x', 'y'], 'd': pd.date_range('2020', periods=2)})\ndef f(): return T.describe(), T.values, T.set_index('d').loc['2020'], T.groupby('b').a.sum()['x']",
    "series of dates": "import pandas as pd\nS = pd.Series([1, 2], pd.date_range('2020', periods=2))\ndef f(): return S.index.freq, S.index.is_unique, S.resample('2D').sum(), S.loc['2020-01-01']",
    "graph": "import networkx as nx\nG = nx.path_graph(3)\ndef f(): return G.degree[1], list(G.edges), G.nodes[0], G.adj, nx.shortest_path_length(G, 0, 1)",
    "matrix": "import scipy.sparse\nM = scipy.sparse.csr_array([[0, 1]])\ndef f(): return M @ M.T, M.sum()",
    "distribution": "import scipy.stats\nD = {'a': scipy.stats.randint(1, 2)}\ndef f(): return (D['a'].rvs(),)",
    "generators": "import random, numpy as np\nR = [random.Random(), np.random.default_rng()]\ndef f(): return R[1].random(), R[0].randint(1, 1)",
    "copied first": "import copy, random\nT = [{'n': 0}]\ndef f():\n p = random.choice(copy.deepcopy(T))\n p['n'] += 1\n return (p['n'],)",
    "cached property": "import functools\nclass C:\n @functools.cached_property\n def n(self): return 1\nCS = [C()]\ndef f(): return (max(CS).n,)",
    "descriptor": "class D:\n def __init__(self): self.notes = [1]\n def __get__(self, owner, kind): return owner.m\nclass C: m = 1\nC.n = D()\ndef f(): return (C().n,)",
    "table of lists": "import pandas as pd\nT = pd.DataFrame({'a': [[1], [2, 3]]})\ndef f(): return T.a[0]",
    "arrays": "import numpy as np\nA = [np.ma.ones(2), np.eye(2).T, np.array(['a', None])]\ndef f(): return A[0].mask, A[0].sum(), A[1] @ A[1], A[2].tolist(), A[1][0, 0]",
    "circle": "a = [1]; a.append({'a': a})\ndef f(): return (a[1]['a'][0],)",
}
"""Models that leave their data as it is. The last item that each returns is 1."""


class Swept(NamedTuple):
    result: object
    is_imported: bool
    warnings: list[str]


def sweep(model):
    with Arguments([], model, None, {"name": None}, None, None) as given:
        words, _ = given.resolved()
    program = next(word for word in words if word.startswith("program="))
    file = Path(program.removeprefix("program=").strip("'\"").rpartition(":")[0])
    callers = {name: sys.modules.pop(name) for name in MODULES.keys() & sys.modules.keys()}
    module = SimpleNamespace(**runpy.run_path(str(file), run_name=file.stem))
    try:
        with patch.dict(sys.modules, {file.stem: module}):
            responses = ({"done": module.f()} for _ in range(1))
            (last,) = expecting_no_change(responses, file.stem, variables_in_doubt(str(file)))
    finally:
        sys.modules.update(callers)
    result = last["done"]
    is_imported = file.name == "study.py" or ABOUT_TOP_LEVEL in file.read_text()
    return Swept(result, is_imported, given.warnings)


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "argv", ["study.py", "9"])
    monkeypatch.setattr("gc.collect", int)  # slow in a process that has collected all tests
    write({f"{name}.py": text for name, text in MODULES.items()})
    states = random.getstate(), np.random.get_state()  # noqa: NPY002 - scripts seed it
    yield
    random.setstate(states[0])
    np.random.set_state(states[1])  # noqa: NPY002
    for name in MODULES:
        sys.modules.pop(name, None)


def script(top, guarded="pass", after="pass", end="", guard="__name__ == '__main__'"):
    """Execute a script, and return what its sweep and a call by hand after it have given."""
    body = indent(f"{guarded}\nswept = sweep(f)\nby_hand = f()\n{after}", "    ")
    path = Path("study.py").absolute()
    path.write_text(f"{top}\nif {guard}:\n{body}\n{end}")
    os.utime(path, (1e9, 1e9))  # before this process began
    linecache.checkcache()
    variables = runpy.run_path(str(path), {"sweep": sweep}, "__main__")
    return variables["swept"], variables["by_hand"]


def copied_script(top, lines="pass", after="pass"):
    """Like `script`, for one without a guard, which cannot be imported."""
    return script(top, lines, after, guard="True")


def with_alias(name):
    alias, write = ALIASES[name]
    return f"import config, engine\n{alias}\ndef f():\n {write}\n return engine.go()"


@pytest.mark.parametrize("name", ALIASES)
def test_part_of_a_module_stays_that_part_in_a_carried_script(name):
    swept, by_hand = copied_script(with_alias(name))
    assert swept == (by_hand, False, [])
    assert re.search("[57]", by_hand)


@pytest.mark.parametrize("name", ALIASES)
def test_part_of_a_module_stays_that_part_in_cells(notebook, name):  # noqa: F811
    model = notebook(with_alias(name))
    before = sys.modules["engine"].go()
    swept = sweep(model)
    assert sys.modules["engine"].go() == before
    assert swept == (model(), False, [])


@pytest.mark.parametrize(
    "guarded",
    [
        "x['beds'] = 5",
        "ward = config.ward(); ward.update(beds=5)",
        "def main():\n ward = config.ward()\n ward['beds'] = 5\n return sweep(f)\nfirst = main()\nsweep = lambda _: first",
        "config.SETTINGS['usual'] = {'beds': 5}",
        "config.SETTINGS.update(more=5)",
    ],
)
def test_change_of_a_part_under_the_guard_reaches_the_module(guarded):
    top = "import config, engine\nx, y = config.ward(), config.ward()['staff']"
    swept, by_hand = script(f"{top}\ndef f():\n y[0] = 7\n return engine.go()", guarded)
    assert swept == (by_hand, False, [])


def test_change_through_a_loop_variable_reaches_the_module(notebook):  # noqa: F811
    model = notebook(with_alias("array"), "for w in config.WARDS[:]: w['beds'] = 5")
    assert sweep(model) == (model(), False, [])


def test_generator_of_a_module_is_shared_with_it(notebook):  # noqa: F811
    model = notebook(
        "import config; a, b = config.RNG, config.STREAMS['a']",
        "def f(): return a is config.RNG, b is config.STREAMS['a'], a.random(), b.random()",
    )
    first, second = sweep(model).result, (random.random(), sweep(model).result)[1]
    assert first[:2] == (True, True)
    assert {*first[2:]}.isdisjoint(second[2:])  # each run has its own stream


def test_part_of_a_library_stays_that_part(notebook, monkeypatch):  # noqa: F811
    write({"site-packages/config.py": MODULES["config"]})
    monkeypatch.syspath_prepend(Path("site-packages").absolute())
    model = notebook(
        "import config; x = config.SETTINGS['ward']",
        "def f():\n x['beds'] = 7\n return config.ward()['beds']",
    )
    assert sweep(model).result == 7


@pytest.mark.parametrize("name", STATES | HIDDEN_STATES)
def test_pilot_call_leaves_nothing_in_an_imported_script(name):
    assert script((STATES | HIDDEN_STATES)[name], "print(f())")[0] == (1, True, [])


@pytest.mark.parametrize("name", HIDDEN_STATES)
def test_run_fails_if_it_changes_what_a_pilot_call_may_have_changed(notebook, name):  # noqa: F811
    top = HIDDEN_STATES[name]
    refusal = f"called before.* changes {name}. Every.*running again the lines"
    assert copied_script(top)[0] == (1, False, [])
    with pytest.raises(Unusable, match=refusal):
        copied_script(top, "f()")
    with pytest.raises(Unusable, match=refusal):
        sweep(notebook(top, "f()"))
    assert sweep(notebook(top)) == (1, False, [])


@pytest.mark.parametrize("name", ONLY_READ)
def test_reading_data_after_a_pilot_call_is_no_change(name):
    swept, _ = copied_script(ONLY_READ[name], "f()")
    assert (swept.result[-1], swept.is_imported) == (1, False)
    assert variables_in_doubt("f_from_cells.py")


@pytest.mark.parametrize("name", STATES)
def test_state_in_a_carried_script_is_refused(name):
    with pytest.raises(UserError, match=f"called before.* changes {name}. Every"):
        copied_script(STATES[name], "f()")


@pytest.mark.parametrize("name", [n for n in STATES if n not in ("seen", "LOG")])
def test_running_the_cell_again_is_a_way_on_after_a_pilot_call(notebook, name):  # noqa: F811
    with pytest.raises(UserError, match="running again the lines"):
        sweep(notebook(STATES[name], "f()"))
    assert sweep(notebook(STATES[name])) == (1, False, [])


def test_alias_that_is_made_again_still_has_the_state(notebook):  # noqa: F811
    with pytest.raises(UserError, match="changes seen"):
        sweep(notebook(STATES["seen"], "f()", STATES["seen"]))
    assert sweep(notebook("seen.clear()")) == (1, False, [])


@pytest.mark.parametrize("name", WITHOUT_STATE)
def test_harmless_pilot_call_is_not_refused(name):
    swept, _ = copied_script(WITHOUT_STATE[name], "f()")
    assert swept[:2] == (1, False)


@pytest.mark.parametrize(
    ("cells", "is_left"),
    [
        ([], False),
        (["f()"], True),
        (["%time f()"], True),
        (["def pilot(model): return model()", "pilot(f)"], True),
        (["import timeit; timeit.timeit(f, number=1)"], True),
        (["print(f); g = f"], False),
        (["f()", "waits = []"], False),
        (["f()", "def reset(): waits.clear()", "reset()"], False),
        (["f(); waits.clear()", "f()"], True),
    ],
)
def test_state_in_cells_is_refused_if_a_call_has_left_it(notebook, cells, is_left):  # noqa: F811
    model = notebook(STATES["waits"], *cells)
    if is_left:
        with pytest.raises(UserError, match="changes waits"):
            sweep(model)
        notebook("waits = []")
    assert sweep(model) == (1, False, [])


@pytest.mark.parametrize(
    ("body", "is_imported"),
    [
        ("model()", True),
        ("model.n = 2", False),
        ("model.L.append(1)", False),
        ("setattr(model, 'n', 2)", False),
    ],
)
def test_class_may_be_given_to_a_function_that_leaves_it_alone(body, is_imported):
    top = f"class f:\n n, L = 1, []\n def __new__(cls): return cls.n + len(cls.L)\ndef use(model): {body}"
    swept, by_hand = script(top, "use(f)")
    assert swept == (by_hand, is_imported, [])


@pytest.mark.parametrize(
    ("top", "guarded"),
    [
        ("def high(): C['n'] = 3\nTABLE = {'a': [high]}", "TABLE['a'][0]()"),
        ("def high(): C['n'] = 3\nSTEPS = [high]", "for step in STEPS: step()"),
        ("def high(): C['n'] = 3\nalias = high", "alias()"),
        ("class Setter:\n def go(self): C['n'] = 3\nsetter = Setter()", "setter.go()"),
        ("use = lambda n: C.update(n=n)", "use(3)"),
        ("use = C.update", "use(n=3)"),
        ("import functools\nuse = functools.partial(dict.update, C)", "use(n=3)"),
    ],
)
def test_change_by_code_that_a_variable_holds_reaches_the_runs(top, guarded):
    swept, _ = script(f"C = {{'n': 1}}\n{top}\ndef f(): return C['n']", guarded)
    assert swept == (3, False, [])


def test_value_that_depends_on_being_the_script_reaches_the_runs():
    assert script("N = 3 if __name__ == '__main__' else 1\ndef f(): return N")[0] == (3, False, [])


@pytest.mark.parametrize(
    ("guarded", "n"), [("f().calibrate()", 3), ("m = f(); m.prepare()", 3), ("f().step()", 1)]
)
def test_method_that_no_run_calls_is_no_pilot_call(guarded, n):
    methods = """
        def step(self):
            global N
            N = 9
        def prepare(self): self.calibrate()
        def calibrate(self):
            global N
            N = 3
        def n(self): return N
    """
    swept, _ = script(f"N = 1\nclass f:{methods}", guarded)
    assert swept.result.n() == n


@pytest.mark.parametrize(
    ("guarded", "after", "n"), [("use(3)", "pass", 3), ("pass", "use(3)", None)]
)
def test_setter_reaches_the_runs_unless_it_follows_the_sweep(guarded, after, n):
    top = "import config\nfrom config import use\ndef f(): return config.CURRENT"
    assert script(top, guarded, after)[0].result == n


@pytest.mark.parametrize(
    ("guarded", "after"),
    [("if f(): np.set_printoptions(precision=8)", "pass"), ("pass", "np.seterr(**np.geterr())")],
)
def test_setting_that_cannot_change_a_run_is_not_refused(guarded, after):
    swept, _ = copied_script("import numpy as np\ndef f(): return 1", guarded, after)
    assert swept == (1, False, [])


def test_script_that_reads_the_environment_is_imported_if_a_copy_would_hold_a_pilot_call():
    model = "waits = []\ndef f():\n waits.append(N or 1)\n return len(waits)"
    assert script(f"import os\nN = os.environ.get('BEDS')\n{model}", "f()")[0] == (1, True, [])


def test_script_that_may_change_the_state_of_a_pilot_call_must_reset_it():
    top = f"import numpy as np\n{STATES['waits']}"
    with pytest.raises(UserError, match="changes waits"):
        script(top, "f(); np.random.permutation(waits)")
    assert script(top, "f(); np.random.permutation(waits); waits = []")[0].result == 1


def test_call_after_the_sweep_is_no_pilot_call():
    assert copied_script(STATES["waits"])[0] == (1, False, [])


def test_pilot_call_above_the_guard_is_refused():
    with pytest.raises(UserError, match="changes waits"):
        script(STATES["waits"] + "\nf()")
    assert script(STATES["waits"] + "\nf()", "waits = []")[0].result == 1


@pytest.mark.parametrize(
    ("top", "guarded"),
    [
        ("N = 1", "print(sum(waits) / len(waits), max(waits), waits[:3], [w for w in waits])"),
        ("N = 1", "import statistics; assert statistics.mean(waits) > 0"),
        ("import random\nrandom.seed(1)\nN = random.random()", "pass"),
        ("import numpy as np\nrng = np.random.default_rng(1)\nN = rng.normal()", "pass"),
        ("import numpy as np\nnp.random.seed(1)\nN = np.random.rand()", "pass"),
        ("import networkx as nx\nN = list(nx.gnm_random_graph(9, 9, seed=1).edges)", "pass"),
        ("import config\nN = config.ward()['beds']", "pass"),
        ("import sqlite3\nN = sqlite3.complete_statement(';')", "pass"),
        ("import logging\nlog = logging.getLogger('shop')\nlog.setLevel(5)\nN = log.level", "pass"),
        ("import pathlib\npathlib.Path('out').write_text('')\nN = 1", "pass"),
    ],
)
def test_script_that_gives_the_same_again_is_imported(top, guarded):
    model = "waits = []\ndef f():\n waits.append(1)\n return len(waits), N"
    swept, by_hand = script(f"{top}\n{model}", f"f()\n{guarded}", after="N = 2; waits.sort()")
    assert swept == ((1, by_hand[1]), True, [])


@pytest.mark.parametrize(
    "top",
    [
        "from random import gauss\nN = gauss()",
        "from numpy.random import rand\nN = rand()",
        "from numpy.random import default_rng\nN = default_rng().random()",
        "import random, time\nN = random.Random(time.time_ns()).random()",
        "import scipy.stats\nN = scipy.stats.norm().rvs()",
        "import pandas as pd\nN = pd.Series(range(999)).sample(3).tolist()",
        "import secrets\nN = secrets.token_hex()",
        "import config\nN = config.noise()",
        "import random\nN = random.random() < 2",
        "import numpy as np\nN = np.random.rand() < 2",
        "import numpy as np\nN = np.random.default_rng().random() < 2",
        "import time\nN = time.time()",
        "import argparse\np = argparse.ArgumentParser()\np.add_argument('n')\na = p.parse_args()\nN = 1",
        "open('log.txt', 'w').close()\nN = 1",
        "if __name__ == '__main__': M = 2\nprint(M)\nN = 1",
    ],
)
def test_script_whose_top_level_cannot_be_repeated_is_carried(top):
    swept, by_hand = script(f"{top}\ndef f(): return N")
    assert swept == (by_hand, False, [])


@pytest.mark.parametrize("made", ["default_rng(1)", "{'a': [default_rng(1)]}"])
def test_generator_at_the_top_does_not_make_all_runs_equal(made):
    swept, _ = script(f"from numpy.random import default_rng\nrng = {made}\ndef f(): return rng")
    assert not swept.is_imported
    assert "Each run gets a new one" in swept.warnings[0]


@pytest.mark.parametrize(
    "top",
    [
        "def g(): return 5\ndef f(): return eval('g')()",
        "import os\nN = os.getenv('BEDS')\ndef g(): return 5\ndef f(): return eval('g')(), N",
        "import threading\nLOCK = threading.Lock()\ndef f(): return LOCK.locked()",
        "import os, tempfile\nOWN = tempfile.mkdtemp()\ndef f(): return os.path.isdir(OWN)",
        "import config\nconfig.use(6)\ndef f(): return config.CURRENT",
    ],
)
def test_script_that_cannot_be_carried_is_imported(top):
    swept, by_hand = script(top)
    assert swept == (by_hand, True, [])


@pytest.mark.parametrize(
    "top",
    [
        "import config\nN = config.cached(2)\ndef f(): return N + config.cached(3)",
        "import config\nclass Mine(config.Rule): pass\ndef f(): return Mine.__name__, list(config.Rule.known)",
        "import random\nN = random.random()\ndef f(): return eval('1') + N",
    ],
)
def test_copy_is_complete(top):
    swept, by_hand = copied_script(top)
    assert swept == (by_hand, False, [])


@pytest.mark.parametrize(
    ("line", "read"),
    [
        ("ward = config.chosen(6)", "config.CURRENT"),
        ("first = config.Stop()", "len(config.Stop.every)"),
    ],
)
def test_input_that_a_cell_has_set_in_passing_reaches_the_runs(notebook, line, read):  # noqa: F811
    model = notebook("import config", f"def f(): return {read}", line)
    assert sweep(model).result == model() != 0
    assert not sweep(notebook("import importlib; importlib.reload(config)")).result


def test_class_that_a_cell_has_registered_in_a_module_is_refused_by_name(notebook):  # noqa: F811
    cells = "import config", "class Mine(config.Rule): pass"
    with pytest.raises(UserError, match=r"config\.Rule\.known"):
        sweep(notebook(*cells, "def f(): return len(config.Rule.known)"))


def test_lines_below_the_guard_are_not_imported():
    assert script("N = 1\ndef f(): return N", end="N = 2\nprint(swept)")[0] == (1, True, [])


def test_counter_that_a_script_puts_into_a_module_reaches_the_runs():
    top = "import config, itertools\ndef f(): return next(config.IDS)"
    swept, by_hand = script(top, "config.IDS = itertools.count(5, 2)")
    assert (swept.result, by_hand) == (5, 5)


def test_value_of_a_module_that_cannot_be_copied_is_refused_by_name():
    top = "import config\ndef f(): return next(config.IDS)"
    with pytest.raises(UserError, match=r"config\.IDS as it is.*cannot be stored"):
        script(top, "config.IDS = config.MORE = (n for n in [1])")

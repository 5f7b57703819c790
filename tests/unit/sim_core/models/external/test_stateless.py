"""Only a function that can keep nothing between two calls runs without a fork."""

import sys
import textwrap
from types import ModuleType

import pytest

from quorumlab.sim_core.models.external.worker.stateless import is_stateless

IMPORTS = "import collections, dataclasses, functools, math, os, random, statistics, time\n"
STATELESS = [
    "def f(speed=1.2, seed=0): return {'wait': random.Random(seed).expovariate(speed)}",
    "def f(n: int = 3, rate: float | None = None): return [math.sqrt(i) for i in range(n)]",
    "RATES = (0.1, (2, 'a'))\ndef f(): return sum(random.random() < RATES[0] for _ in 'ab')",
    "def f(p=0.5): return sum(random.random() < p for _ in range(9))",
    "from random import gauss, random\ndef f(): return gauss(0, 1) + random()",
    "def g(n): return n and f(n - 1)\ndef f(n=3): return g(n)",
    "def f(): q = collections.deque([1]); q.append(2); print(q); return statistics.mean(q)",
    "def f(): return sorted([2, 1], key=lambda x: -x)[0] + time.process_time()",
]
MAY_KEEP_STATE = [
    "n = 0\ndef f():\n global n\n n += 1",
    "SEEN = []\ndef f(): SEEN.append(1)",
    "CONFIG = {'n': 1}\ndef f(): CONFIG['n'] += 1",
    "PAIR = (1, [])\ndef f(): PAIR[1].append(1)",
    "SEEN = []\ndef g(): SEEN.append(1)\ndef f(): g()",
    "SEEN = []\ndef f(): return [(lambda: SEEN.append(1))() for _ in 'a']",
    "def f(seen=[]): seen.append(1)",
    "def f(*, seen={}): seen[1] = 1",
    "def g(seen=[]): seen.append(1)\ndef f(): g()",
    "def f(): f.calls = 1",
    "def f(): f.calls.append(1)\nf.calls = []",
    "def f(): f.__dict__['calls'] = 1",
    "def f(): setattr(f, 'calls', 1)",
    "def f(): globals()['n'] = 1",
    "def f(): alias = math; alias.pi = 3",
    "def f(): del math.pi",
    "def f(): statistics.sys.path.append('x')",
    "def g(module): module.sys.path.append('x')\ndef f(): g(statistics)",
    "def f(): (x for x in 'a').gi_frame.f_globals['n'] = 1",
    "def f(): os.environ['N'] = '1'",
    "def f():\n import os\n os.chdir('..')",
    "def f(): open('cache', 'w')",
    "def f(): return undefined",
    "RNG = random.Random(1)\ndef f(): return RNG.random()",
    "draw = random.Random(1).random\ndef f(): return draw()",
    "add = [].append\ndef f(): add(1)",
    "ids = iter(range(9))\ndef f(): return next(ids)",
    "@functools.cache\ndef g(): return random.random()\ndef f(): return g()",
    "def make():\n seen = []\n return lambda: seen.append(1)\nf = make()",
    "class Agent: n = 0\ndef f(): return Agent()",
    "def f():\n class Agent: pass",
    "@dataclasses.dataclass\nclass Town: n: int\ndef f(town: Town): return town.n",
    "class Town: pass\ndef f(towns: list[Town]): return len(towns)",
    "SEEN = []\ndef len(x): SEEN.append(x)\ndef f(): len(1)",
    "f = functools.partial(max, 1)",
]


def function_in(source, monkeypatch, **names):
    module = ModuleType("users_model")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    exec(
        compile(IMPORTS + textwrap.dedent(source), "m.py", "exec", dont_inherit=True), vars(module)
    )
    vars(module).update(names)
    return module.f


@pytest.mark.parametrize("source", STATELESS)
def test_plain_function_is_recognised(source, monkeypatch):
    assert is_stateless(function_in(source, monkeypatch))


@pytest.mark.parametrize("source", MAY_KEEP_STATE)
def test_function_that_could_keep_state_is_not(source, monkeypatch):
    assert not is_stateless(function_in(source, monkeypatch))


def test_own_module_with_a_standard_name_is_not_trusted(monkeypatch):
    own = ModuleType("statistics")
    vars(own).update(__file__="/project/statistics.py", N=1)
    assert not is_stateless(
        function_in("def f(): return statistics.N", monkeypatch, statistics=own)
    )

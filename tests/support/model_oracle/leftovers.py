"""Generated models that leave something behind: in their own modules, in the process, or in a library.

With `isolation=reimport`, the next run shares that process. Each run must still give what a new
interpreter gives. So must a run that is extended from a checkpoint, after an earlier step has left
something (the shape `extended`). This module needs nothing of POSIX, so it also runs on Windows:

    python -m tests.support.model_oracle.leftovers COUNT FIRST_SEED
"""

import json
import os
import random
import subprocess
import sys
import tempfile
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import quorumlab
from tests.support.model_oracle.subtle_leftovers import SUBTLE_HABITS

ONE_IN = 7
LIBRARY = """\
import functools, itertools
ids = itertools.count()
SETTINGS = {"scale": 1, "contacts": {"work": [8]}}
SEEN = []
first = None

class Thing:
    made = 0
    def __init__(self):
        Thing.made += 1

class Options:
    speed = 1

options = Options()

def scale():
    return SETTINGS["scale"]

def remembered(value):
    global first
    first = value if first is None else first
    return first

@functools.lru_cache
def square(n):
    return n * n

@functools.cache
def load_roads():
    return list(range(100))

def _hidden():
    calls = []
    return lambda: calls.append(1) or len(calls)

hidden = _hidden()
"""
INSTALLED = {
    "toolkit.py": LIBRARY,
    "facade.py": "def number():\n    import toolkit\n    return toolkit.hidden()\n",
    "single.py": (
        "import copyreg, itertools\nids = itertools.count()\n"
        "assert not hasattr(copyreg, '_single')\ncopyreg._single = True\n"
    ),
    "ciw.py": "import itertools\nseed = lambda _: None\ndraws = itertools.count().__next__\n",
}
# Each has the lines for the model's top level, and lines of a run that set `z`.
IN_THE_MODEL = {
    "a list": ("MADE = []", "MADE.append(1); z = len(MADE)"),
    "a class": ("class A: n = 0", "A.n += 1; z = A.n"),
    "a module imported late": ("", "import helper; helper.n += 1; z = helper.n"),
    "a variable": (
        "",
        "z = len(os.environ.get('SO_FAR', '')); os.environ['SO_FAR'] = 'x' * (z + 1)",
    ),
    "the arguments": (
        "import sys",
        "size == 1 and sys.argv.append('-v'); z = sys.argv.count('-v')",
    ),
    "a precision": (
        "import decimal",
        "size == 1 and setattr(decimal.getcontext(), 'prec', 3); z = float(decimal.Decimal(1) / 3)",
    ),
    "the folder": ("", "z = len(os.listdir('data')); os.chdir('data')"),
    "an open file": ("LOG = open('log.txt', 'a')", "LOG.write('row'); LOG.flush(); z = LOG.tell()"),
    "a log": (
        "import logging; logging.basicConfig(filename='run.log', level=logging.INFO)",
        "logging.info('row'); z = len(open('run.log').readlines())",
    ),
    "an exit handler": ("import atexit; atexit.register(print, 'end')", "z = 1"),
    "a thread": (
        "import threading, time",
        "z = threading.active_count(); threading.Thread(target=lambda: time.sleep(9), daemon=True).start()",
    ),
}
IN_A_LIBRARY = {
    "a counter": ("import toolkit", "z = next(toolkit.ids)"),
    "a counter in a class": ("import toolkit", "z = toolkit.Thing().made"),
    "a closure": ("import toolkit", "z = toolkit.hidden()"),
    "a cache": ("import toolkit", "z = toolkit.square(size)"),
    "the first point": ("import toolkit", "z = toolkit.remembered(size)"),
    "the first seed": ("import toolkit", "z = toolkit.remembered(seed)"),
    "the first point, imported late": ("", "import toolkit; z = toolkit.remembered(size)"),
    "a setting at one point": (
        "import toolkit",
        "size == 2 and toolkit.SETTINGS.update(scale=5); z = toolkit.scale()",
    ),
    "a setting at one seed": (
        "import toolkit",
        "seed == 12 and setattr(toolkit.options, 'speed', 7); z = toolkit.options.speed",
    ),
    "a nested setting at one point": (
        "import toolkit; work = toolkit.SETTINGS['contacts']['work']",
        "work[0] *= 0.5 if size == 1 else 1; z = work[0]",
    ),
    "a counter that one seed ignores": ("import toolkit", "z = next(toolkit.ids) * (seed != 11)"),
    "a variable at its import": (
        "",
        "size == 1 and os.environ.update(PYTHONTZPATH=os.path.abspath('zzz')); import zoneinfo; z = int('zzz' in str(zoneinfo.TZPATH))",
    ),
    "a patch": (
        "import toolkit; was = toolkit.scale; toolkit.scale = lambda: was() + 1",
        "z = toolkit.scale()",
    ),
    "a cached list that some points change": (
        "import toolkit",
        "del toolkit.load_roads()[: 5 * (size - 1)]; z = len(toolkit.load_roads())",
    ),
    "a counter behind another library": ("import facade", "z = facade.number() * (seed != 11)"),
    "a library that cannot be imported twice": ("", "import single; z = next(single.ids)"),
    "a library with a seeded generator": ("import ciw", "z = ciw.draws() * (size == 1)"),
    "a compiled library": (
        "import ctypes, sys; C = ctypes.CDLL('msvcrt' if sys.platform == 'win32' else None)",
        "z = C.rand()",
    ),
}
NUMPY = "import numpy as np"
PANDAS = "import pandas as pd"
IN_A_KNOWN_LIBRARY = {
    "a patch of Python at one point": (
        "import math",
        "size == 2 and setattr(math, 'floor', math.ceil); z = math.floor(2.5)",
    ),
    "a patch of Python at the top": (
        "import math; was = math.floor; math.floor = lambda x: was(x) + 1",
        "z = math.floor(2.5)",
    ),
    "a variable that grows at the top": (
        "os.environ['SO_FAR'] = os.environ.get('SO_FAR', '') + 'x'",
        "z = len(os.environ['SO_FAR'])",
    ),
    "a setting right after a late import": (
        "",
        f"{NUMPY}; size == 2 and np.set_printoptions(precision=2); z = len(str(np.array([1 / 3])))",
    ),
    "a patch before a late import": (
        "import math",
        "size == 2 and setattr(math, 'pi', 3); import fractions; z = math.pi",
    ),
    "an option that changes what pandas computes": (
        PANDAS,
        "size == 2 and pd.set_option('future.infer_string', not pd.get_option('future.infer_string')); z = len(str(pd.Series(['a']).dtype))",
    ),
    "a method of pandas": (
        PANDAS,
        "seed == 11 and setattr(pd.Series, 'mean', pd.Series.median); z = float(pd.Series([1, 2, 9]).mean())",
    ),
    "a setting of Matplotlib": (
        "import matplotlib as mpl",
        "size == 2 and mpl.rc('figure', dpi=50); z = mpl.rcParams['figure.dpi']",
    ),
    "the events of Mesa": (
        "try: from mesa.time import Event\nexcept ImportError: from mesa.experimental.devs.eventlist import SimulationEvent as Event",
        "z = Event(1, os.getcwd).unique_id",
    ),
    "a registration at one point": (
        "import decimal, numbers",
        "size == 2 and numbers.Real.register(decimal.Decimal); z = int(issubclass(decimal.Decimal, numbers.Real))",
    ),
    "the level of a logger": (
        "import logging",
        "size == 2 and logging.getLogger('a').setLevel(5); z = logging.getLogger('a').level",
    ),
    "the first day of the week": (
        "import calendar",
        "seed == 11 and calendar.setfirstweekday(6); z = calendar.monthcalendar(2024, 1)[0][0]",
    ),
    "a way to start processes": (
        "import multiprocessing",
        "multiprocessing.set_start_method('spawn'); z = 1",
    ),
}
HABITS = IN_THE_MODEL | IN_A_LIBRARY | IN_A_KNOWN_LIBRARY
ALL_HABITS = HABITS | SUBTLE_HABITS
SHAPES = {
    "function": (
        "def run(size=1, seed=0):\n    {lines}\n    return {{'z': z, 'y': size * random.Random(seed).random()}}",
        "model.py:run",
        "import model; found = model.run({size}, {seed})",
    ),
    "class": (
        (
            "class Model:\n    def __init__(self, size=1, seed=0):\n        {lines}\n"
            "        self.z, self.y, self.rng = z, size, random.Random(seed)\n"
            "    def step(self):\n        self.y += self.rng.random()\n"
            "    def metrics(self):\n        return {{'z': self.z, 'y': self.y}}"
        ),
        "model.py:Model",
        "import model; m = model.Model({size}, {seed}); m.step(); m.step(); found = m.metrics()",
    ),
    "extended": (
        (
            "def act(size, seed):\n    {lines}\n    return z\n"
            "class Model:\n    def __init__(self, size=1, seed=0):\n"
            "        self.given, self.n, self.z, self.y = (size, seed), 0, 0, random.Random(seed).random()\n"
            "    def step(self):\n        self.n += 1\n"
            "        if self.n in (2, 10):\n            self.z = act(*(self.given if self.n == 2 else (1, 0)))\n"
            "    def metrics(self):\n        return {{'z': self.z, 'y': self.y}}"
        ),
        "model.py:Model",
        "import model; m = model.Model({size}, {seed}); [m.step() for _ in range(10)]; found = m.metrics()",
    ),
    "script": (
        "size = 1\nseed = 0\n{lines}\ny = size * random.Random(seed).random()\nprint('z:', z)\nprint('y:', repr(y))",
        "model.py",
        (
            "exec(open('model.py').read().replace('size = 1', 'size = {size}').replace('seed = 0', 'seed = {seed}'))\n"
            "found = {{'z': z, 'y': y}}"
        ),
    ),
}
STEPS = {
    "class": [["simulation.steps=2"]],
    "extended": [[f"simulation.steps={n}", "checkpoint.every=8"] for n in (8, 10)],
}
"""The overrides of each command, by shape."""
NOT_IN_STEPS = ("a way to start processes", "the level of a logger")
"""The first cannot be done twice, and a checkpoint does not hold what only affects messages."""
IN_STEPS = [habit for habit in IN_A_LIBRARY | IN_A_KNOWN_LIBRARY if habit not in NOT_IN_STEPS]
QUICK = (
    "executor=inline",
    "orchestrator=none",
    "tracking=off",
    "validation=off",
    "output.plots=false",
)


class Case(NamedTuple):
    habit: str
    shape: str
    sizes: tuple
    seeds: tuple

    @classmethod
    def of(cls, seed, habits=ALL_HABITS):
        rng = random.Random(f"leftovers {seed}")
        sizes = tuple(rng.sample((1, 2, 3), rng.choice((2, 3))))
        seeds = tuple(rng.sample((11, 12, 13), rng.choice((1, 2, 3))))
        shape = rng.choice(list(SHAPES))
        return cls(
            rng.choice(IN_STEPS if shape == "extended" else list(habits)), shape, sizes, seeds
        )

    def write(self, project):
        top, lines = ALL_HABITS[self.habit]
        (project / "data").mkdir(parents=True)
        (project / "data" / "a.txt").write_text("a")
        (project / "helper.py").write_text("n = 0")
        body = SHAPES[self.shape][0].format(lines=lines)
        (project / "model.py").write_text(f"import os, random\n{top}\n{body}\n")

    def by_hand(self, size, seed, project):
        self.write(project)
        code = SHAPES[self.shape][2].format(size=size, seed=seed)
        command = [sys.executable, "-c", f"{code}\nimport json; print('found', json.dumps(found))"]
        done = subprocess.run(command, cwd=project, capture_output=True, text=True, check=True)
        (line,) = (line for line in done.stdout.splitlines() if line.startswith("found "))
        found = json.loads(line.removeprefix("found "))
        return size, seed, found["z"], found["y"]


def install(folder):
    """Write the installed libraries, and return their folder."""
    (libraries := folder / "site-packages").mkdir(parents=True)
    for name, source in INSTALLED.items():
        (libraries / name).write_text(source)
    return libraries


def wrong_runs(case, folder, isolation="reimport"):
    """Return the runs of a case that differ from a new interpreter's, and the warnings of its experiment."""
    libraries = install(folder)
    case.write(folder / "project")
    with chdir(folder / "project"), patch.dict(os.environ, PYTHONPATH=str(libraries)):
        expected = {
            case.by_hand(size, seed, folder / f"by-hand-{size}-{seed}")
            for size in case.sizes
            for seed in case.seeds
        }
        for steps in STEPS.get(case.shape, [[]]):
            results = quorumlab.run(
                "model=external",
                f"program={SHAPES[case.shape][1]}",
                f"parameters.size={','.join(map(str, case.sizes))}",
                f"experiment.seeds={list(case.seeds)}",
                *steps,
                *(f"isolation={isolation}", "workspace=../workspace", "check_seed=false", *QUICK),
                quiet=True,
            )
    runs = results.to_frame().to_dict("records")
    found = {(run["size"], run["seed"], run["z"], run["y"]) for run in runs}
    return sorted(found ^ expected), results.warnings


def differences(seed, folder):
    """Yield how the runs of a seed's model differ from those by hand."""
    from tests.support.model_oracle.judging import Difference
    from tests.support.model_oracle.through_quorumlab import ISOLATION

    isolation = os.environ.get(ISOLATION, "reimport")
    case = Case.of(seed)
    if wrong := wrong_runs(case, folder, isolation)[0]:
        yield Difference("an earlier run shows", f"{case}: {wrong}")


def main(count, first_seed):
    n_failed = 0
    for seed in range(first_seed, first_seed + count):
        case = Case.of(seed, HABITS)  # some of the others need POSIX
        wrong, _ = wrong_runs(case, Path(tempfile.mkdtemp(prefix="oracle-")).resolve())
        n_failed += bool(wrong)
        print(seed, case, wrong or "right", flush=True)
    print(f"{count} models, {n_failed} failed")
    return int(n_failed > 0)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))

"""Scripts that change their variables under `if __name__ == "__main__":`, and then pass their model.

By hand, the same script runs in a plain interpreter, where `sweep` is a loop over the model.
Each call of that loop is made in a fork, because runs do not see each other's changes.

A script may try its model once before the sweep, which is a *pilot call*. The runs must then give the
numbers of the script without that call. If the runs get a copy of the script's values, a refusal or a
failed run may instead name the variable that holds the state.
"""

import decimal
import io
import json
import linecache
import os
import random
import re
import runpy
import subprocess
import sys
from contextlib import chdir, redirect_stdout
from textwrap import indent
from typing import NamedTuple
from unittest.mock import patch

import quorumlab
from tests.support.model_oracle.judging import Difference

ONE_IN = 3
QUICK = (
    *("executor=inline", "tracking=off", "output.plots=false", "validation=off"),
    *("check_seed=false", "output.tables=false"),
)
LEFT_STATE = r"was called before this experiment, and changes (.*?)\. Every"
SIZES, SEEDS, STEPS = [1, 2], [3, 4], 3
HELPER = """\
import types
import numpy as np
RATE = 1
TABLE = {'a': 1}
SETTINGS = {'ward': {'beds': 1, 'staff': [1, {'night': 1}]}, 'shifts': [[1], [1]]}
class Clinic:
    rooms = {'n': 1}
    def __init__(self):
        self.desk = types.SimpleNamespace(n=1, queue=[1])
CLINIC, GRID, LOG, N_CALLS = Clinic(), np.ones((2, 2)), {'seen': []}, 0
def desk():
    return CLINIC.desk
def count():
    global N_CALLS
    N_CALLS += 1
    return N_CALLS
def total():
    ward = SETTINGS['ward']
    numbers = [ward['beds'], ward['staff'][1]['night'], *SETTINGS['shifts'][1], Clinic.rooms['n']]
    numbers += [CLINIC.desk.n, *CLINIC.desk.queue, *GRID[1]]
    return sum(10**n * number for n, number in enumerate(numbers))
"""
HEAD = """\
import collections, dataclasses, decimal, functools, itertools, json, os, pathlib, random, sys, threading
import mimetypes
import numpy as np
import oracle_helper
"""
BY_HAND = f"""
import json, os, runpy, sys
def result(model, size, seed):
    made = model(size=size, seed=seed)
    for _ in range({STEPS} * isinstance(model, type)):
        made.step()
    return made.metrics() if isinstance(model, type) else made
def in_fork(*arguments):
    reading, writing = os.pipe()
    if not os.fork():
        os.write(writing, json.dumps(result(*arguments)).encode())
        os._exit(0)
    os.close(writing)
    os.wait()
    return json.loads(os.read(reading, 2**16))
found = []
def sweep(model):
    found.append([in_fork(model, size, seed) for size in {SIZES} for seed in {SEEDS}])
runpy.run_path(sys.argv.pop(1), {{"sweep": sweep}}, "__main__")
print(json.dumps(found))
"""


class Variable(NamedTuple):
    """In each text, `V` stands for its name, and `K` for a number."""

    start: str
    read: str
    changes: tuple[str, ...]
    write: str = "pass"
    """What the model does before it reads."""


VARIABLES = [
    Variable("V = 1", "V", ("V = K", "V += K", "for V in range(K): pass")),
    Variable("V = None", "(V or [0])[0]", ("V = [K]", "V = json.loads(open('data.json').read())")),
    Variable("V = int((sys.argv[1:] or [0])[0])", "V", ("V *= K",)),
    Variable("V = [1]", "sum(V)", ("V.append(K)", "V[0] = K", "alias = V; alias += [K]")),
    Variable("V = {'a': {'b': 1}}", "V['a']['b']", ("V['a']['b'] = K", "V.update(a={'b': K})")),
    Variable(
        "V = np.ones(3)", "V.sum()", ("V[1:] *= K", "V = np.full(2000, K)", "np.add(V, K, out=V)")
    ),
    Variable("V = collections.Counter()", "V['a']", ("V.update('a' * K)",)),
    Variable("class V:\n    n = 1", "V.n", ("V.n = K", "setattr(V, 'n', K)")),
    Variable(
        "@dataclasses.dataclass\nclass V_kind:\n    n: int = 1\nV = V_kind()",
        "V.n",
        ("V.n = K", "V = V_kind(K)", "V = dataclasses.replace(V, n=K)"),
    ),
    Variable(
        "def V():\n    return 1",
        "V()",
        ("def V():\n    return K", "V = lambda: K", "V = functools.partial(abs, K)"),
    ),
    Variable("class V:\n    def n(self):\n        return 1", "V().n()", ("V.n = lambda self: K",)),
    Variable(
        "V = pathlib.Path(__file__).with_name('one.txt')",
        "int(V.read_text())",
        ("V = V.with_name('two.txt')",),
    ),
    Variable("", "oracle_helper.RATE", ("oracle_helper.RATE = K", "oracle_helper.RATE += K")),
    Variable("", "oracle_helper.TABLE['a']", ("oracle_helper.TABLE['a'] = K",)),
    Variable("", "(decimal.Decimal(1) / 3)", ("decimal.getcontext().prec = K",)),
    Variable("", "int(os.environ.get('ORACLE_V', 0))", ("os.environ['ORACLE_V'] = str(K)",)),
]
ALIASES = [
    Variable(f"V = oracle_helper.{place}", "oracle_helper.total()", changes, write)
    for place, write, changes in [
        ("SETTINGS['ward']", "V['beds'] = size", ("V['staff'][1]['night'] = K",)),
        ("SETTINGS['ward']['staff'][1]", "V['night'] = size", ()),
        ("SETTINGS['ward']", "pass", ("V['beds'] = K", "V.update(beds=K)")),
        ("SETTINGS['shifts'][1]", "V[0] = size", ("V.append(K)",)),
        ("Clinic.rooms", "V['n'] = size", ()),
        ("CLINIC.desk", "V.n = size", ("V.queue.append(K)",)),
        ("desk().queue", "V[:] = [size]", ()),
        ("GRID[1]", "V[0] = size", ("V[1] = K",)),
    ]
]
"""Names for parts of another module, which that module reads."""
STATES = [
    Variable("V = []", "len(V)", (), "V.append(size)"),
    Variable("V = {'n': 0}", "V['n']", (), "V['n'] += size"),
    Variable("V = 0", "V", (), "V += size"),
    Variable("V = collections.Counter()", "V['a']", (), "V.update('a' * size)"),
    Variable("class V:\n    n = 0", "V.n", (), "V.n += size"),
    Variable("V = itertools.count()", "next(V)", ()),
    Variable("V = oracle_helper.LOG['seen']", "len(V)", (), "V.append(size)"),
    Variable("", "oracle_helper.count()", ()),
    Variable("V = [{'n': 0}]", "V[0]['n']", (), "max(V)['n'] += size"),
    Variable("V = np.zeros(2)", "V.sum()", (), "np.add(V, size, out=V)"),
    Variable("V = [1, 2]", "sum(V.pop() for _ in V[:])", ()),
    Variable("V = []", "len(V)", (), "V.clear(); V.append(size)"),
]
"""What a pilot call changes. The last one is reset by the model."""
BEYOND_A_COPY = [
    Variable("V = iter([1, 2])", "sum(V)", ()),
    Variable("V = np.zeros(2)", "V.sum()", (), "np.maximum(V, size, out=V)"),
    Variable("V = [{'n': 0}]", "V[0]['n']", (), "min(V)['n'] = max(size, V[0]['n'])"),
    Variable("mimetypes.add_type('a/b', '.V')", "'.V' in mimetypes.types_map", ()),
]
"""What only another execution of the top level gets right, so these occur only if the guard changes nothing.

A pilot call changes the first three, and a later call leaves them as they are, so no run shows the change.
The last one changes a library, and no variable of the script.
"""
PILOT = "tried = model(size=5); getattr(tried, 'step', int)()"
UNSTORABLE = Variable("V = threading.Lock()", "V.locked()", ())
MODELS = (
    "def model(size=1, seed=0):\n    return numbers(size, random.Random(seed))",
    """\
class model:
    def __init__(self, size=1, seed=0):
        self.size, self.rng, self.last = size, random.Random(seed), {}
    def step(self):
        self.last = numbers(self.size, self.rng)
    def metrics(self):
        return self.last or numbers(0, random.Random(0))""",
)


def script_of(seed):
    """Return the text of a seed's script, whether quorumlab may refuse it, and whether it may refuse it for state."""
    rng = random.Random(f"guarded {seed}")
    chosen = rng.sample(VARIABLES, rng.randint(1, 4)) + [UNSTORABLE] * (rng.random() < 0.12)
    # A generator of its own, so that the other draws of a seed stay as they were.
    more = random.Random(f"state {seed}")
    states = more.sample(STATES, more.choice((0, 1, 2)))
    chosen += states + more.sample(ALIASES, more.choice((0, 1, 2)))
    plain = random.Random(f"plain {seed}")
    is_plain = plain.random() < 0.25
    if is_plain:
        chosen = [v._replace(changes=()) for v in chosen if "argv" not in v.start]
        chosen += plain.sample(BEYOND_A_COPY, plain.choice((0, 1, 1)))
    named = {f"v{n}": variable for n, variable in enumerate(chosen)}

    def filled(text, name):
        words = {
            "V": name,
            "V_kind": f"{name}_kind",
            "K": str(rng.randint(2, 9)),
            "ORACLE_V": f"ORACLE_{name}",
        }
        return re.sub(r"\w+", lambda word: words.get(word[0], word[0]), text)

    def changes(share):
        some = [(n, v) for n, v in named.items() if v.changes and rng.random() < share]
        return [filled(rng.choice(variable.changes), name) for name, variable in some]

    reads = "".join(f"{name!r}: float({filled(v.read, name)}), " for name, v in named.items())
    top = [HEAD, *(filled(variable.start, name) for name, variable in named.items())]
    writes = "".join(f"    {filled(v.write, name)}\n" for name, v in named.items())
    counters = "".join(f"    global {n}\n" for n, v in named.items() if v.write.startswith("V +="))
    top += [
        f"def numbers(size, rng):\n{counters}{writes}    return {{{reads}'drawn': size + rng.random()}}",
        rng.choice(MODELS),
    ]
    changes_at_top = changes(0.15)
    top += changes_at_top
    share = 0.3 if UNSTORABLE in chosen else more.choice((0, 0.75, 0.75))
    calls = [
        line for _ in range(rng.choice((1, 1, 2))) for line in (*changes(share), "sweep(model)")
    ]
    pilots = [PILOT] if more.random() < (0.8 if states or is_plain else 0.2) else []
    body, place = "\n".join([*pilots, *calls]), rng.choice(("guard", "guard", "main", "top"))
    if is_plain:
        place = "guard"
    if place == "main":
        top.append(f"def main():\n    global {', '.join(named)}\n{indent(body, '    ')}")
        body = "main()"
    ending = body if place == "top" else f'if __name__ == "__main__":\n{indent(body, "    ")}'
    is_left_alone = place == "guard" and {*calls} == {"sweep(model)"} and "argv" not in "".join(top)
    text = "\n".join([*top, ending]) + "\n"
    # A change of `os.environ` at the top has the script copied too.
    is_imported = is_left_alone and not changes_at_top
    return text, UNSTORABLE in chosen and not is_left_alone, bool(pilots) and not is_imported


def numbers_by_hand(text, project):
    """Return the numbers of each sweep of a script, in a plain interpreter."""
    script = project / "by_hand.py"
    script.write_text(text)
    command = [sys.executable, "-B", "-c", BY_HAND, str(script), "7"]
    done = subprocess.run(command, cwd=project, capture_output=True, text=True, timeout=120)
    script.unlink()
    assert not done.returncode, f"the generated script is wrong:\n{done.stderr}\n{text}"
    return json.loads(done.stdout)


def differences(seed, project):
    """Return how the runs of a seed's script differ from its own loop."""
    text, may_be_refused, may_have_state = script_of(seed)
    files = {
        "study.py": text,
        "oracle_helper.py": HELPER,
        "data.json": "[17]",
        "one.txt": "1",
        "two.txt": "2",
    }
    project.mkdir(parents=True)
    for name, content in files.items():
        (project / name).write_text(content)
        os.utime(project / name, (1e9, 1e9))  # as if it was written before this process began
    by_hand = numbers_by_hand(text.replace(PILOT, "pass"), project)
    found = []

    def sweep(model):
        steps = STEPS if isinstance(model, type) else None
        done = quorumlab.run(
            *QUICK,
            model=model,
            parameters={"size": SIZES, "seed": SEEDS},
            steps=steps,
            raise_on_failure=True,
        )
        found.append(done.runs.to_dict("records"))

    linecache.checkcache()
    with (
        chdir(project),
        patch.dict(os.environ),
        patch.multiple(sys, argv=["study.py", "7"], path=[str(project), *sys.path]),
        decimal.localcontext(),
        redirect_stdout(io.StringIO()),
    ):
        try:
            runpy.run_path(str(project / "study.py"), {"sweep": sweep}, "__main__")
        except (quorumlab.UserError, quorumlab.RunFailed) as error:
            is_of_state = may_have_state and re.search(LEFT_STATE, str(error))
            if not (may_be_refused or is_of_state):
                return [Difference("script refused", f"{error}\n{text}")]
            by_hand = by_hand[: len(found)]
        finally:
            sys.modules.pop("oracle_helper", None)
    return [
        Difference(
            "other values than the script's", f"{name} is {run.get(name)}, by hand {number}\n{text}"
        )
        for sweeps in zip(by_hand, found, strict=True)
        for numbers, run in zip(*sweeps, strict=True)
        for name, number in numbers.items()
        if run.get(name) != number
    ]

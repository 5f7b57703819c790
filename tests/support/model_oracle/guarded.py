"""Scripts that change their variables under `if __name__ == "__main__":`, and then pass their model.

By hand, the same script runs in a plain interpreter, where `sweep` is a loop over the model.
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
SIZES, SEEDS, STEPS = [1, 2], [3, 4], 3
HELPER = "RATE = 1\nTABLE = {'a': 1}\n"
HEAD = """\
import collections, dataclasses, decimal, functools, json, os, pathlib, random, sys, threading
import numpy as np
import oracle_helper
"""
BY_HAND = f"""
import json, runpy, sys
def result(model, size, seed):
    made = model(size=size, seed=seed)
    for _ in range({STEPS} * isinstance(model, type)):
        made.step()
    return made.metrics() if isinstance(model, type) else made
found = []
def sweep(model):
    found.append([result(model, size, seed) for size in {SIZES} for seed in {SEEDS}])
runpy.run_path(sys.argv.pop(1), {{"sweep": sweep}}, "__main__")
print(json.dumps(found))
"""


class Variable(NamedTuple):
    """In each text, `V` stands for its name, and `K` for a number."""

    start: str
    read: str
    changes: tuple[str, ...]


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
    """Return the text of a seed's script, and whether quorumlab may refuse it."""
    rng = random.Random(f"guarded {seed}")
    chosen = rng.sample(VARIABLES, rng.randint(1, 4)) + [UNSTORABLE] * (rng.random() < 0.12)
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
    top += [
        f"def numbers(size, rng):\n    return {{{reads}'drawn': size + rng.random()}}",
        rng.choice(MODELS),
    ]
    top += changes(0.15)
    share = 0.3 if UNSTORABLE in chosen else 0.75
    calls = [
        line for _ in range(rng.choice((1, 1, 2))) for line in (*changes(share), "sweep(model)")
    ]
    body, place = "\n".join(calls), rng.choice(("guard", "guard", "main", "top"))
    if place == "main":
        top.append(f"def main():\n    global {', '.join(named)}\n{indent(body, '    ')}")
        body = "main()"
    ending = body if place == "top" else f'if __name__ == "__main__":\n{indent(body, "    ")}'
    is_left_alone = place == "guard" and {*calls} == {"sweep(model)"} and "argv" not in "".join(top)
    return "\n".join([*top, ending]) + "\n", UNSTORABLE in chosen and not is_left_alone


def differences(seed, project):
    """Return how the runs of a seed's script differ from its own loop."""
    text, may_be_refused = script_of(seed)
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
    command = [sys.executable, "-B", "-c", BY_HAND, str(project / "study.py"), "7"]
    by_hand = subprocess.run(command, cwd=project, capture_output=True, text=True, timeout=120)
    assert not by_hand.returncode, f"the generated script is wrong:\n{by_hand.stderr}\n{text}"
    found, warnings = [], io.StringIO()

    def sweep(model):
        steps = STEPS if isinstance(model, type) else None
        done = quorumlab.run(
            *QUICK, model=model, parameters={"size": SIZES, "seed": SEEDS}, steps=steps
        )
        found.append(done.runs.to_dict("records"))

    linecache.checkcache()
    with (
        chdir(project),
        patch.dict(os.environ),
        patch.multiple(sys, argv=["study.py", "7"], path=[str(project), *sys.path]),
        decimal.localcontext(),
        redirect_stdout(warnings),
    ):
        try:
            runpy.run_path(str(project / "study.py"), {"sweep": sweep}, "__main__")
        except quorumlab.UserError as error:
            if not may_be_refused:
                return [Difference("script refused", f"{error}\n{text}")]
        finally:
            sys.modules.pop("oracle_helper", None)
    if may_be_refused and "The runs import" in warnings.getvalue():
        return []  # it has said that the runs may miss a change
    return [
        Difference(
            "other values than the script's", f"{name} is {run.get(name)}, by hand {number}\n{text}"
        )
        for expected, runs in zip(json.loads(by_hand.stdout), found, strict=not may_be_refused)
        for numbers, run in zip(expected, runs, strict=True)
        for name, number in numbers.items()
        if run.get(name) != number
    ]

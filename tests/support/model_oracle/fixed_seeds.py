"""Generated models that fix a seed in their code. They must be refused, and both ways on must be right.

A case combines a call, the place where it stands, and the form of the model. The model returns a number
from that seed, and a little noise of its own, so its replicates always differ. The expected numbers come
from the same call in a plain interpreter, with the seed that the manual gives.
"""

import hashlib
import json
import os
import random
import subprocess
import sys
from contextlib import chdir
from pathlib import Path
from textwrap import indent
from typing import NamedTuple

from tests.support.commands.projects import attempt, ran
from tests.support.model_oracle.cases import seed_of
from tests.support.model_oracle.judging import Difference
from tests.support.model_oracle.through_quorumlab import ISOLATION

ONE_IN = 5
IMPORTS = "import random\nimport numpy as np\n"
CALLS = {
    "random.seed": "random.seed({}); x = random.random()",
    "np.random.seed": "np.random.seed({}); x = np.random.random()",
    "imported seed": "from numpy.random import seed as start; start(seed={}); x = np.random.random()",
    "Random": "x = random.Random({}).random()",
    "Random.seed": "rng = random.Random(); rng.seed({}); x = rng.random()",
    "default_rng": "x = np.random.default_rng({}).random()",
    "a list": "x = np.random.default_rng([{}]).random()",
    "a NumPy integer": "x = np.random.default_rng(np.int64({})).random()",
    "RandomState": "x = np.random.RandomState({}).rand()",
    "RandomState.seed": "rng = np.random.RandomState(); rng.seed({}); x = rng.rand()",
    "SeedSequence": "x = np.random.default_rng(np.random.SeedSequence({}).spawn(2)[1]).random()",
    "PCG64": "x = np.random.Generator(np.random.PCG64({})).random()",
    "Philox": "x = np.random.Generator(np.random.Philox(key={})).random()",
    "NetworkX": "import networkx; x = networkx.random_geometric_graph(2, 1, seed={}).nodes[0]['pos'][0]",
    "NetworkX by position": "import networkx; x = hash(tuple(networkx.gnp_random_graph(9, 0.5, {}).edges)) % 10**9",
    "pandas": "import pandas; x = int(pandas.Series(range(10**5)).sample(random_state={}).iloc[0])",
    "SciPy": "import scipy.stats; x = scipy.stats.norm.rvs(random_state={})",
    "scikit-learn": "import sklearn.model_selection as s; x = int(next(s.ShuffleSplit(random_state={}).split(range(10**4)))[0][0])",
    "Mesa": "import mesa; model = mesa.Model(rng={}); x = model.random.random() + model.rng.random()",
}
"""Each sets `x` from the seed in its braces."""
FORMS = {
    "a function": ("model.py:simulate", "def simulate(seed=0):\n    {call}\n    return dict(x=x, noise=seed)\n"),
    "the import": ("model.py:simulate", "{call}\ndef simulate(seed=0):\n    return dict(x=x, noise=seed)\n"),
    "a helper": ("model.py:simulate", "def simulate(seed=0):\n    import helper\n    return dict(x=helper.draw(), noise=seed)\n"),
    "a constructor": ("model.py:Model", "class Model:\n    def __init__(self, seed=0):\n        {call}\n        self.found = dict(x=x, noise=seed)\n    def step(self): pass\n    def metrics(self): return self.found\n"),
    "a late step": ("model.py:Model", "import time\nclass Model:\n    def __init__(self, seed=0):\n        self.found = dict(x=0, noise=seed, n=0)\n    def step(self):\n        time.sleep(0)\n        self.found['n'] += 1\n        if self.found['n'] == 5:\n            {call}\n            self.found['x'] = x\n    def metrics(self): return dict(self.found)\n"),
    "a script": ("model.py", "SEED = 0\n{call}\nprint('x:', repr(float(x)))\nprint('noise:', SEED)\n"),
    "a notebook": ("model.ipynb", "SEED = 0\n{call}\nprint('x:', repr(float(x)))\nprint('noise:', SEED)\n"),
}  # fmt: skip
"""The model's name and its source. `time.sleep` ends the trial before the runs."""
SCOPES = {
    "a function": "simulate.",
    "a helper": "draw.",
    "a constructor": "Model.__init__.",
    "a late step": "Model.step.",
}
WORDS = {name: name for name in ("random.seed", "np.random.seed")}
WORDS |= dict.fromkeys(("Random.seed", "RandomState.seed"), "rng.seed")
WORDS |= {"imported seed": "start", "Mesa": "model"}
"""What the statement with the seed assigns or calls, unless that is `x`."""
REFUSAL = "All replicates share the seed in"


def varied(given, seed):
    """As docs/reference/models.md says."""
    digest = hashlib.sha256(f"{seed}/fixed".encode()).digest()
    return (given + int.from_bytes(digest[:4], "little")) % 2**31


class Fixed(NamedTuple):
    call: str
    form: str
    given: int = 42
    replicates: int = 2

    @classmethod
    def of(cls, seed):
        rng = random.Random(f"fixed seeds {seed}")
        call = rng.choice(list(CALLS))
        return cls(
            call, rng.choice(list(FORMS)), rng.choice((0, 1, 42, 2024)), rng.choice((2, 3, 5))
        )

    def write(self):
        """Write the model. Return the words that run it, and the place of its seed."""
        model, source = FORMS[self.form]
        call = CALLS[self.call].format(self.given)
        files = {model.partition(":")[0]: IMPORTS + source.replace("{call}", call)}
        if self.form == "a helper":
            files["helper.py"] = f"{IMPORTS}def draw():\n    {call}\n    return x\n"
        ((name, text),) = [each for each in files.items() if call in each[1]]
        if self.form == "a notebook":
            cell = {"cell_type": "code", "metadata": {}, "source": text, "outputs": []}
            files[name] = json.dumps({"cells": [cell], "metadata": {}, "nbformat": 4})
        for each, content in files.items():
            Path(each).write_text(content)
        words = ["--model", model, f"experiment.replicates={self.replicates}"]
        if "Model" in model:
            words += ["simulation.steps=8", "checkpoint.every=3"]
        return words, f"{name}:{SCOPES.get(self.form, '')}{WORDS.get(self.call, 'x')}"

    def by_hand(self, seeds):
        call = indent(CALLS[self.call].format("given"), "    ")
        source = f"{IMPORTS}for given in {seeds}:\n{call}\n    print(repr(float(x)))"
        return list(map(float, subprocess.check_output([sys.executable, "-c", source]).split()))


def differences(seed, folder):
    """Yield how a seed's model is run wrongly."""
    folder.mkdir(parents=True)
    isolation = os.environ.get(ISOLATION)
    with chdir(folder):
        yield from judge(Fixed.of(seed), *([f"isolation={isolation}"] if isolation else []))


def judge(case, *settings):
    """Yield what is wrong with a case in the working folder, when its refusal's advice is followed."""
    words, place = case.write()
    words += settings
    refused = attempt(*words, "experiment.name=same")
    if refused.code != 2 or f"{REFUSAL} {place}," not in refused.err:
        yield Difference("fixed seed is not refused", f"{case}: {refused.out + refused.err}")
    seeds = [seed_of(1, number) for number in range(case.replicates)]
    if case.form in ("a script", "a notebook"):  # a seed in a file is small
        seeds = [seed % 2**31 for seed in seeds]
    kept, *others = case.by_hand([case.given, *(varied(case.given, seed) for seed in seeds)])
    for way, name, expected in (("vary", "same", others), ("keep", "kept", [kept] * len(seeds))):
        done = ran(*words, f"fixed_seeds={way}", name=name)
        if (done.values("x"), done.values("noise")) != (expected, seeds):
            yield Difference(
                f"other numbers with {way}", f"{case}: {done.values('x')}, not {expected}"
            )
        if done.warnings:
            yield Difference(f"warning with {way}", f"{case}: {done.warnings}")

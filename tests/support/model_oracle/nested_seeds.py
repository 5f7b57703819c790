"""Generated models whose seed lies deep in their settings. It must vary, or be refused with a way on.

The model returns the seed that it has got, and a little noise of its own, so its replicates always differ.
"""

import json
import random
from contextlib import chdir
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tests.support.commands.projects import attempt, ran
from tests.support.model_oracle.cases import seed_of
from tests.support.model_oracle.fixed_seeds import REFUSAL, varied
from tests.support.model_oracle.judging import Difference

ONE_IN = 5
FIXED = 42
SOURCE = """\
import dataclasses, math, random
{classes}
def simulate(settings{default}, size=1):
    seed = settings{path}
    return {{"got": -1 if seed is None else seed, "noise": random.random()}}
"""
GIVEN = ("an override", "a study", "points", "a design", "a table")
DEFAULTS = ("a plain default", "a default with infinity", "data classes", "a field's dictionary")


class Nested(NamedTuple):
    origin: str
    keys: tuple
    """From the parameter `settings` down to the seed."""
    value: object
    """What the user sets: a number, None for null, or "nothing"."""
    replicates: int

    @classmethod
    def of(cls, seed):
        rng = random.Random(f"nested seeds {seed}")
        origin = rng.choice((*GIVEN, *DEFAULTS))
        above = ("study", "world", "noise", "inner")[: rng.choice((0, 0, 1, 2, 4))]
        name = rng.choice(("seed", "seed", "random_state", "RandomSeed"))
        values = (
            (3, 3, None) if origin in GIVEN[:3] else (3,) if origin in GIVEN else (3, "nothing")
        )
        return cls(origin, (*above, name), rng.choice(values), rng.choice((1, 2, 2, 3)))

    @property
    def key(self):
        return ".".join(["parameters.settings", *self.keys])

    def nested(self, value, keys=None):
        for key in reversed(keys or self.keys):
            value = {key: value}
        return value

    @property
    def source(self):
        classes = ""
        default = ""
        path = "".join(f"[{key!r}]" for key in self.keys)
        if self.origin == "a plain default":
            default = f"={self.nested(FIXED)}"
        elif self.origin == "a default with infinity":
            default = f"={self.nested(FIXED)} | {{'limit': math.inf}}"
        elif self.origin == "a field's dictionary":
            factory = (
                f"dataclasses.field(default_factory=lambda: {self.nested(FIXED, self.keys[1:])})"
            )
            field = f"dict = {factory}" if self.keys[1:] else f"int = {FIXED}"
            classes = f"@dataclasses.dataclass\nclass Top:\n    {self.keys[0]}: {field}\n"
            default = ": Top"
            path = f".{self.keys[0]}" + "".join(f"[{key!r}]" for key in self.keys[1:])
        elif self.origin == "data classes":
            field = f"int = {FIXED}"
            for depth, key in reversed(list(enumerate(self.keys))):
                classes += f"@dataclasses.dataclass\nclass C{depth}:\n    {key}: {field}\n"
                field = f"C{depth} = dataclasses.field(default_factory=C{depth})"
            default = "=C0()"
            path = "".join(f".{key}" for key in self.keys)
        return SOURCE.format(classes=classes, default=default, path=path)

    def write(self, value):
        """Write the study's files with this value for the seed, and return its words."""
        setting = f"{self.key}={json.dumps(value)}"
        study = {"parameters": {"settings": self.nested(value)}}
        words = ["+study=s"]
        if self.origin in DEFAULTS:
            return [] if value == "nothing" else [setting]
        if self.origin == "an override":
            return [setting]
        if self.origin == "points":
            study = {"points": {"a": [setting], "b": [setting, "parameters.size=2"]}}
        elif self.origin == "a design":
            words += ["design=grid", "design.factors={parameters.size: [1, 2]}"]
        elif self.origin == "a table":
            Path("sizes.csv").write_text("scenario,size\nsmall,1\nlarge,2\n")
            words += ["design=table", "design.path=sizes.csv"]
        Path("conf/study").mkdir(parents=True, exist_ok=True)
        Path("conf/study/s.yaml").write_text(f"# @package _global_\n{json.dumps(study)}\n")
        return words


def differences(seed, folder):
    """Yield how a seed's model is seeded wrongly, or is not refused."""
    case = Nested.of(seed)
    folder.mkdir(parents=True)
    with chdir(folder):
        Path("model.py").write_text(case.source)
        words = ["--model", "model.py:simulate", f"experiment.replicates={case.replicates}"]
        words += case.write(case.value)
        if not isinstance(case.value, int):
            yield from _judge(case, ran(*words), lambda own: own)
            return
        if case.replicates == 1:
            yield from _judge(case, ran(*words), lambda _: case.value)
            return
        refused = attempt(*words)
        if refused.code != 2 or f"{REFUSAL} {case.key}," not in refused.err:
            yield Difference("shared seed is not refused", f"{case}: {refused.out + refused.err}")
        yield from _judge(case, ran(*words, "fixed_seeds=keep"), lambda _: case.value)
        yield from _judge(case, ran(*words, "fixed_seeds=vary"), partial(varied, case.value))


def _judge(case, done, of_seed):
    expected = [of_seed(seed_of(1, run["replicate"])) for run in done.runs]
    if done.values("got") != expected:
        yield Difference("other nested seed", f"{case}: {done.values('got')}, not {expected}")
    if warnings := [each for each in done.warnings if "seed" in each.lower()]:
        yield Difference("needless warning about a seed", f"{case}: {warnings}")

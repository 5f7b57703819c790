"""Generated models that keep a view of an array, and write to that array only after their checkpoint."""

import random
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple

from tests.support.commands.projects import ran
from tests.support.model_oracle.cases import seed_of
from tests.support.model_oracle.judging import Difference

ONE_IN = 5
SOURCE = """\
import numpy as np


class Model:
    def __init__(self, seed=0):
        self.t = 0
        values = np.random.default_rng(seed).random({size})
        self.whole = {whole}
        self.part = None

    def step(self):
        self.t += 1
        if self.t == {taken_at}:
            self.part = {part}
        if self.t == 9:
            {write}

    def metrics(self):
        return {{"total": 0.0 if self.part is None else float({total})}}
"""


class View(NamedTuple):
    """Expressions for an array, a view of it, a write to the array, and a number from the view."""

    whole: str
    part: str
    write: str = "self.whole *= 0.5"
    total: str = "self.part.sum()"
    can_be_saved: bool = False


RECORDS = "np.array([(v, 1) for v in values], dtype=[('cash', 'f8'), ('age', 'i4')])"
MASKED = "np.ma.masked_array(values, mask=values > 2)"
TAX = "self.whole['cash'] *= 0.5"
VIEWS = {
    "slice": View("values", "self.whole[1:]", can_be_saved=True),
    "field of a structured array": View(RECORDS, "self.whole['cash']", TAX, can_be_saved=True),
    "row of a structured array": View(RECORDS, "self.whole[1]", TAX, "self.part['cash']"),
    "field of a record array": View(f"{RECORDS}.view(np.recarray)", "self.whole.cash", TAX),
    "slice of a masked array": View(MASKED, "self.whole[1:]"),
    "data of a masked array": View(MASKED, "self.whole.data"),
    "mask of a masked array": View(MASKED, "self.whole.mask", "self.whole[1] = np.ma.masked"),
    "masked view of a plain array": View("values", "np.ma.masked_array(self.whole)"),
    "copy of a masked array": View(MASKED, "self.whole.copy()", can_be_saved=True),
    "window": View("values", "np.lib.stride_tricks.sliding_window_view(self.whole, 2)"),
    "buffer": View("bytearray(values.tobytes())", "np.frombuffer(self.whole)", "self.whole[6] = 0"),
}


def source_of(name, size=4, taken_at=1):
    """Return a model with one of the `VIEWS`."""
    return SOURCE.format(**VIEWS[name]._asdict(), size=size, taken_at=taken_at)


def by_hand(source, replicate, steps):
    """Return the total after a plain loop."""
    names = {}
    exec(source, names)
    model = names["Model"](seed_of(1, replicate))
    for _ in range(steps):
        model.step()
    return model.metrics()["total"]


def differences(seed, folder):
    """Yield how a seed's model, extended from 6 to 12 steps, differs from the loop by hand."""
    rng = random.Random(f"views {seed}")
    name = rng.choice(list(VIEWS))
    source = source_of(name, size=rng.choice((4, 700)), taken_at=rng.randint(1, 3))
    folder.mkdir(parents=True)
    with chdir(folder):
        Path("model.py").write_text(source)
        words = ("--model", "model.py:Model", "checkpoint.every=6", "check_seed=false")
        first = ran(*words, "simulation.steps=6", name="e")
        done = ran(*words, "simulation.steps=12", name="e")
    expected = [by_hand(source, replicate, 12) for replicate in (0, 1)]
    if done.values("total") != expected:
        yield Difference("view became a copy", f"{name}: {done.values('total')}, not {expected}")
    has_resumed = all(run["resumed_from_step"] == 6 for run in done.runs)
    if VIEWS[name].can_be_saved and not has_resumed:
        yield Difference("run has started over", f"{name}: {first.said}")
    if not has_resumed and "Model.part" not in first.said and "Model.whole" not in first.said:
        yield Difference("obstacle is not named", f"{name}: {first.said}")

"""The user's folder: a model and its data files."""

from dataclasses import dataclass

SIZES = (1, 2, 3)
"""The values of the parameter that sweeps vary. Each is a point."""
TARGET = 2
"""The default of the size at which a walk has the smallest `gap`."""
SOURCE = """\
import random

DRIFT = {drift}
NOISY_SIZES = {noisy_sizes}
FAILING_SIZES = {failing_sizes}
LAST_GOOD_STEP = {last_good_step}


def number_in(name):
    with open(name) as file:
        return float(file.read())


def next_move(rng, size, step):
    if size in FAILING_SIZES and step > LAST_GOOD_STEP:
        raise ValueError("the walk has left the map")
    move = rng.random() + size / 100 + DRIFT
    if size == 3:
        move += number_in("large.txt")
    if step > 4:
        move += number_in("late.txt")
    if size in NOISY_SIZES:
        move += random.SystemRandom().random() * {noise}
    return move


def jump(size=1, seed=0):
    x = next_move(random.Random(seed), size, 1)
    print(x)
    with open("out.txt", "w") as file:
        print(x, file=file)
    return dict(x=x, move=x)


class Walk:
    def __init__(self, size=1, target={target}, seed=0):
        self.size, self.target, self.rng = size, target, random.Random(seed)
        self.t, self.x, self.move = 0, 0.0, 0.0

    def step(self):
        self.t += 1
        self.move = next_move(self.rng, self.size, self.t)
        self.x += self.move

    def metrics(self):
        gap = abs(self.size - self.target) + self.move / 2
        return dict(x=self.x, move=self.move, gap=gap, load=self.size)
"""
NOISE, EDIT = 0.001, 0.125
"""What a noisy point adds to a move at most, and what an edit adds. Noise cannot hide an edit."""


@dataclass(frozen=True)
class Project:
    """The files at one moment."""

    model: str
    """`network` for the built-in model, the function `jump`, or the class `Walk`."""
    noisy_sizes: tuple[int, ...] = ()
    """The points that are not repeatable."""
    failing_sizes: tuple[int, ...] = ()
    last_good_step: int = 0
    drift: float = 0
    large: float = 0
    """The number in a file that only one point reads."""
    late: float = 0
    """The number in a file that only late steps read."""

    @property
    def is_built_in(self):
        return self.model == "network"

    @property
    def has_steps(self):
        return self.model != "jump"

    def files(self):
        """Return the text of each file, by name."""
        if self.is_built_in:
            return {}
        source = SOURCE.format(**vars(self), noise=NOISE, target=TARGET)
        return {"model.py": source, "large.txt": f"{self.large}\n", "late.txt": f"{self.late}\n"}

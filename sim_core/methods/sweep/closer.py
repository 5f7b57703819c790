"""The sweep that looks closer at a jump."""

from __future__ import annotations

import math
import shlex
from collections.abc import Iterator

from quorumlab.sim_core.answers.findings import NextStep
from quorumlab.sim_core.inference.sweeps.effect import Sweep


def closer_look(sweep: Sweep, command: str) -> Iterator[NextStep]:
    """Yield how to sweep the first jump in finer steps. `command` is the one that made the experiment."""
    layout = sweep.layout
    for effect in [each for each in sweep.lead.shown if each.jump and layout.is_grid][:1]:
        assert effect.jump is not None
        if math.inf in map(abs, effect.jump):
            return
        factor = layout.factors[layout.axis(effect.factors[0])]
        values = finer(*effect.jump, are_whole=all(float(x).is_integer() for x in factor.positions))
        if set(values) <= set(factor.levels):
            return
        listed = ",".join(f"{value:.12g}" for value in values)
        is_whole = "\n" not in command and not command.endswith("...")
        words = [
            w for w in shlex.split(command if is_whole else "")[1:] if "experiment.name=" not in w
        ]
        keys = [word.partition("=")[0] for word in words]
        own = [key for key in keys if key.lstrip("+").removeprefix("parameters.") == factor.name]
        # Without -m, the key only gives the base value of a design or a study.
        if own and {"-m", "--multirun"} & set(words):
            words[keys.index(own[0])] = f"{own[0]}={listed}"
            yield NextStep("look closer:", tuple(words))
        else:
            yield NextStep(f"to look closer, sweep {factor.name} over {listed}")


def finer(low: float, high: float, *, are_whole: bool) -> list[float]:
    """Return two values with a few round ones between them.

    >>> finer(0.7, 0.75, are_whole=False), finer(2, 4, are_whole=True)
    ([0.7, 0.71, 0.72, 0.73, 0.74, 0.75], [2, 3.0, 4])
    """
    unit = 10.0 ** math.floor(math.log10((high - low) / 10))
    step = next(size * unit for size in (1, 2, 5, 10, 20) if high - low < 9.5 * size * unit)
    step = max(step, 1) if are_whole else step
    marks = (
        float(f"{k * step:.12g}") for k in range(math.floor(low / step), math.ceil(high / step))
    )
    return [low, *(mark for mark in marks if low < mark < high), high]

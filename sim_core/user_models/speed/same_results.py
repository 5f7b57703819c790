"""Whether two versions of a model give the same results for a seed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.metrics.names import own_name
from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.runs.records.stored import descriptions

ROUNDING = 1e-9
"""Values whose relative difference is smaller may differ only in the order of their sums."""
FILE = "the file"
STEPS = "the number of steps"


@dataclass(frozen=True)
class Mismatch:
    """The first difference in one metric, table or file."""

    name: str
    step: int | None = None
    """From 1. None for a single value, or a table."""
    new: float | str | None = None
    old: float | str | None = None
    is_rounding: bool = False
    """Whether all its values agree to nine digits."""

    def __str__(self) -> str:
        if self.new is None:
            return f"{self.name} has other {'content' if self.name.startswith(FILE) else 'cells'}"
        pair = self.new, self.old
        short = [f"{x:.6g}" if isinstance(x, float) else str(x) for x in pair]
        new, old = short if short[0] != short[1] else map(repr, pair)
        return f"{self.name}{f' in step {self.step}' if self.step else ''} is {new}, and was {old}"


def mismatches(new: Progress, old: Progress) -> list[Mismatch]:
    """Return all that differs between two runs, the earliest step first."""
    found = sorted(_of_metrics(new, old), key=lambda each: each.step or np.inf)
    lengths = [run.details.get("length") for run in (new, old)]
    if None not in lengths and lengths[0] != lengths[1]:
        found.append(Mismatch(STEPS, None, str(lengths[0]), str(lengths[1])))
    now, then = _hashes(new), _hashes(old)
    for name in now | then:
        if name not in now or name not in then:
            states = ["there" if name in each else "missing" for each in (now, then)]
            found.append(Mismatch(name, None, states[0], states[1]))
        elif now[name] != then[name]:
            found.append(Mismatch(name))
    return found


def compared_in(run: Progress) -> set[str]:
    """Return the names of all in a run that `mismatches` looks at."""
    return {*map(own_name, [*run.results, *run.metrics]), *_hashes(run)}


def _hashes(run: Progress) -> dict[str, str]:
    tables = {f"the table {name}": each.sha256 for name, each in descriptions(run.details).items()}
    outputs = run.outputs.entries if run.outputs else ()
    return tables | {f"{FILE} {each.name}": each.sha256 for each in outputs if each.has_content}


def _of_metrics(new: Progress, old: Progress) -> Iterator[Mismatch]:
    for name in dict.fromkeys([*new.results, *new.metrics, *old.results, *old.metrics]):
        now, then = _values(new, name), _values(old, name)
        if now is None or then is None:
            states = ["missing" if each is None else _shown(each, -1) for each in (now, then)]
            yield Mismatch(own_name(name), None, states[0], states[1])
            continue
        n, is_series = max(len(now), len(then)), max(len(now), len(then)) > 2
        steps = [np.pad(x[:-1], (0, n - len(x)), constant_values=np.nan) for x in (now, then)]
        a, b = np.append(steps[0], now[-1]), np.append(steps[1], then[-1])
        differs = (a != b) & ~(np.isnan(a) & np.isnan(b))
        if differs.any():
            first = int(differs.argmax())
            step = first + 1 if is_series and first < n - 1 else None
            is_close = np.allclose(a, b, rtol=ROUNDING, atol=0, equal_nan=True)
            yield Mismatch(own_name(name), step, _shown(a, first), _shown(b, first), is_close)


def _values(run: Progress, name: str) -> NDArray[np.float64] | None:
    """Return the values of a metric's steps, followed by its result."""
    if name not in run.results and name not in run.metrics:
        return None
    last = run.results.get(name)
    return np.append(run.metrics.get(name, []), np.nan if last is None else last)


def _shown(values: NDArray[np.float64], index: int) -> float | str:
    return "undefined" if np.isnan(values[index]) else float(values[index])

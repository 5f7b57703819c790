"""The types of value that a call can return. `build` is copied into the model, so it uses only `IMPORTS`."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np
import pandas as pd

IMPORTS = "from collections import Counter\n\nimport numpy as np\nimport pandas as pd\n"
NONE = math.nan


@dataclass(frozen=True)
class Form:
    """A type of result, which the model returns under the name `x`."""

    build: Callable
    """From a generator and a size to the value."""
    questions: dict[str, Callable] = field(default_factory=dict)
    """Each expression, with a function from the value to its answer."""
    refused: tuple[str, ...] = ()
    """Expressions that have no answer."""
    array: Callable | None = None
    """From the value to what `Results.arrays` holds."""
    least: int = 0
    has_fixed_names: bool = True
    """False if the size adds keys."""
    row_names: tuple[str, ...] = ()
    """The names that exist only if no run has two rows with one label, or two rows at all."""


def number(rng, n):
    return n + rng.random()


def sometimes_none(rng, n):
    return n + rng.random() if rng.random() < 0.6 else None


def message(rng, n):
    return "ok" if rng.random() < 0.5 else "queue is full" + "\nat desk" * (n > 1) + "." * n


def dictionary(rng, n):
    return {f"k{key}": rng.random() for key in range(n)}


def counter(rng, n):
    """Every run has flu, since a key that none of an experiment's runs has is refused as a typo."""
    common = ["flu", *rng.choice(["flu", "cold"], 2).tolist()]
    return Counter(common + [f"rare{key}" for key in range(n)])


def plain_list(rng, n):
    return rng.random(n).tolist()


def vector(rng, n):
    return rng.random(n)


def filtered_column(rng, n):
    return pd.Series(rng.random(2 * n)).iloc[1::2]


def series_by_day(rng, n):
    return pd.Series(rng.random(n), index=pd.Index(range(30, 30 + 3 * n, 3), name="day"))


def log_with_time(rng, n):
    return pd.DataFrame({"time": 0.5 + 4 * np.arange(n), "ill": rng.random(n)})


def log_with_hour(rng, n):
    return pd.DataFrame({"hour": 0.5 + np.arange(n) ** 1.5, "ill": rng.random(n)})


def records(rng, n):
    return [{"kind": str(rng.choice(["fire", "flood"])), "cost": rng.random()} for _ in range(n)]


def named_rows(rng, n):
    return pd.DataFrame({"kind": ["fire", *map("k{}".format, range(n))], "cost": rng.random(n + 1)})


def grid(rng, n):
    return rng.random((n, 3))


def masked_grid(rng, n):
    return np.ma.masked_less(rng.random((n, 3)), 0.3)


def nested_lists(rng, n):
    return rng.random((n, 2)).tolist()


def or_none(function):
    """Return a function that has no value for an empty series."""
    return lambda values: function(values) if len(values) else NONE


def of_series(name, series_of):
    """Return the questions about a series whose index is its axis."""
    reductions = {
        f"mean({name})": pd.Series.mean,
        f"max({name})": pd.Series.max,
        f"sum({name})": pd.Series.sum,
        f"last({name})": or_none(lambda series: series.iloc[-1]),
        f"argmax({name})": or_none(pd.Series.idxmax),
        f"first({name}>0.8)": lambda series: min(series.index[series > 0.8], default=NONE),
        f"sum({name}[2:40])": lambda series: series[
            (series.index >= 2) & (series.index < 40)
        ].sum(),
    }
    return {text: lambda x, f=reduce: f(series_of(x)) for text, reduce in reductions.items()}


def of_log(clock):
    by_clock = of_series("x.ill", lambda log: log.set_index(clock)["ill"])
    return by_clock | {"x.ill": or_none(lambda log: log["ill"].iloc[-1])}


def costs(rows, kind=None):
    return pd.Series([row["cost"] for row in rows if kind in (None, row["kind"])], dtype=float)


OF_A_LIST = of_series("x", lambda items: pd.Series(items, dtype=float))
FORMS = {
    "number": Form(number, {"x": float, "x>2": lambda x: x > 2}),
    "sometimes none": Form(
        sometimes_none,
        {
            "x": lambda x: NONE if x is None else x,
            "missing(x)": lambda x: x is None,
            "fill(x, 0)": lambda x: x or 0,
            "observed(x)": lambda x: NONE if x is None else x,
        },
    ),
    "message": Form(message, {"x=ok": lambda x: x == "ok"}, has_fixed_names=False),
    "dictionary": Form(
        dictionary,
        {"x.k0": lambda x: x.get("k0", NONE), "sum(x.value)": lambda x: sum(x.values())},
        least=1,
        has_fixed_names=False,
    ),
    "counter": Form(
        counter,
        {"x.flu": lambda x: x["flu"], "sum(x.value)": Counter.total},
        has_fixed_names=False,
    ),
    "list": Form(plain_list, OF_A_LIST, refused=("x",)),
    "vector": Form(vector, OF_A_LIST, refused=("x",)),
    "filtered column": Form(filtered_column, {"mean(x)": pd.Series.mean, "sum(x)": pd.Series.sum}),
    "series by day": Form(series_by_day, of_series("x", lambda series: series)),
    "log with time": Form(log_with_time, of_log("time")),
    "log with hour": Form(log_with_hour, of_log("hour")),
    "records": Form(
        records,
        {
            "sum(x.cost)": lambda rows: costs(rows).sum(),
            "mean(x.cost)": lambda rows: costs(rows).mean(),
            "sum(x.cost)[kind=fire]": lambda rows: costs(rows, "fire").sum(),
        },
        row_names=("x.fire", "x.flood", "x.cost", "x.kind", "x.kind=fire", "x.kind=flood"),
    ),
    "named rows": Form(
        named_rows,
        {
            "x.fire": lambda table: table.set_index("kind")["cost"]["fire"],
            "sum(x.cost)": lambda table: table["cost"].sum(),
        },
        has_fixed_names=False,
    ),
    "grid": Form(grid, array=np.asarray, least=1),
    "masked grid": Form(masked_grid, array=lambda x: x.filled(NONE), least=1),
    "nested lists": Form(nested_lists, array=np.asarray, least=1),
}

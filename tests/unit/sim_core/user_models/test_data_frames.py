"""A restored data frame shares memory with other objects exactly as the original does."""

import numpy as np
import pandas as pd
import pytest

from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from tests.support.own_models.pickles import dumps, loads

KEPT = {
    "column": lambda frame: frame["rent"],
    "columns": lambda frame: frame[["rent", "age"]],
    "rows": lambda frame: frame.iloc[1:],
    "row": lambda frame: frame[["rent", "age"]].iloc[1],
    "shallow copy": lambda frame: frame.copy(deep=False),
    "renamed": lambda frame: frame.rename(columns=str.upper),
    "reset": lambda frame: frame.reset_index(drop=True),
    "assigned": lambda frame: frame.assign(new=1),
    "transposed": lambda frame: frame[["rent"]].T,
    "index": lambda frame: frame.set_index("rent").index,
    "index of times": lambda frame: frame.set_index("day").index,
    "levels": lambda frame: frame.set_index(["rent", "kind"]),
    "times": lambda frame: frame["day"],
    "categories": lambda frame: frame["kind"],
    "strings": lambda frame: frame["name"],
    "nullable": lambda frame: frame["rooms"],
    "true view": lambda frame: frame["rent"].to_numpy(),
    "view beside a column": lambda frame: [frame["rent"].to_numpy(), frame["rent"]],
}


def people(n_rows):
    return pd.DataFrame(
        {
            "rent": np.linspace(500, 1500, n_rows),
            "age": np.linspace(20, 80, n_rows),
            "day": pd.date_range("2020-01-01", periods=n_rows),
            "kind": pd.Categorical(["a", "b"] * (n_rows // 2)),
            "name": ["x"] * n_rows,
            "rooms": pd.array(range(n_rows), dtype="Int64"),
        }
    )


def after_a_write(frame, kept):
    for name, value in frame.iloc[0].to_dict().items():
        frame.loc[1, name] = value
    if isinstance(kept, (pd.Series, pd.DataFrame)) and len(kept) > 1:
        kept.iloc[-1] = kept.iloc[0].copy() if kept.ndim == 2 else kept.iloc[0]
    parts = kept if isinstance(kept, list) else [kept]
    return [np.asarray(each).tolist() for each in (frame, *parts)]


@pytest.mark.parametrize("n_rows", [4, 600])  # large arrays are written after the pickle
@pytest.mark.parametrize("how", KEPT)
def test_write_reaches_the_same_objects_as_in_the_original(how, n_rows):
    frame = people(n_rows)
    original = (frame, KEPT[how](frame))
    restored = loads(dumps(original, [__name__]))
    assert after_a_write(*restored) == after_a_write(*original)


def test_frame_of_a_pandas_without_the_known_record_is_an_obstacle(monkeypatch):
    frame = people(4)
    monkeypatch.setattr(pd, "__version__", "9.0.0")
    object.__setattr__(frame, "_mgr", object())
    with pytest.raises(Obstacle, match="this version of pandas"):
        dumps(frame, [__name__])

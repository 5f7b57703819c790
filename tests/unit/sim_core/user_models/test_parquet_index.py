"""The index of a Parquet file is a column, however pandas has stored it."""

import pandas as pd
import pytest

from quorumlab.sim_core.model_process.reading.parquet import parquet_table


@pytest.mark.parametrize("days", [range(0, 21, 7), range(3), range(2, -1, -1), [0, 7, 15]])
def test_named_index_comes_first(days):
    frame = pd.DataFrame({"ill": [1, 5, 2]}, index=pd.Index(days, name="day"))
    found = parquet_table(frame.to_parquet())
    assert list(found.items()) == [("day", list(days)), ("ill", [1, 5, 2])]


def test_index_without_a_name_counts_unless_it_numbers_the_rows():
    frame = pd.DataFrame({"ill": [1, 5, 2]})
    assert parquet_table(frame.to_parquet()) == {"ill": [1, 5, 2]}
    weekly = frame.set_axis(pd.RangeIndex(0, 21, 7))
    assert parquet_table(weekly.to_parquet()) == parquet_table(weekly.to_parquet(index=True))

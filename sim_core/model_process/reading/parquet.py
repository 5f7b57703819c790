"""Read a Parquet file that a model has written.

This needs PyArrow in the model's Python. `user_models/binding/result_file.py` checks that before the runs.
"""

from __future__ import annotations

from .leaves import Columns

UNNAMED = "__index_level_0__"
"""The column in which pandas stores an index without a name."""


def parquet_table(content: bytes) -> Columns:
    """Return the columns of a file. A stored index of pandas comes first, as it does in a CSV file.

    Raises:
        ValueError: it is not a Parquet file.
    """
    import pyarrow as pa
    import pyarrow.parquet as pq

    try:
        table = pq.ParquetFile(pa.BufferReader(content)).read(use_threads=False)
    except (OSError, pa.ArrowException) as error:
        raise ValueError(str(error)) from error
    columns = table.to_pydict()
    described = (table.schema.pandas_metadata or {}).get("index_columns", ())
    index = {}
    for entry in described:
        if isinstance(entry, str):
            if entry in columns:
                index[entry] = columns[entry]
        elif entry["kind"] == "range":  # of even steps, pandas stores only this description
            steps = range(entry["start"], entry["stop"], entry["step"])
            is_row_number = entry["name"] is None and steps == range(len(steps))
            if len(steps) == table.num_rows and not is_row_number:
                index[UNNAMED if entry["name"] is None else str(entry["name"])] = list(steps)
    ordered = {**index, **columns}
    return Columns({"" if name == UNNAMED else name: cells for name, cells in ordered.items()})

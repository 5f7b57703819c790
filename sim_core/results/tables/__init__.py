"""The tables that runs have recorded, such as that of their agents.

`run_tables` reads them, from the copies of `joined` where it can. `table_metrics` computes a number for
each run from them, and `lookups` finds a cell by its label. `rows` makes a point of each row.
"""

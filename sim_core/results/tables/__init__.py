"""The tables that runs have recorded, such as that of their agents.

`run_tables` reads them, and `table_metrics` computes a number for each run from them. `rows` makes a
point of each row, and `conditions` keeps other such rows from being read as steps in time.
`dictionaries` reads metrics from the runs in which a dictionary has become a table, and `entries` makes
that table for the other runs. `named_rows` does both for a table that gives metrics only in some runs.
"""

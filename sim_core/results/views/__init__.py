"""The tables that users get in Python.

`plain_tables` has `to_frame()` and `means`, and `batch_rows` has the rows of Mesa's `batch_run`.
"""

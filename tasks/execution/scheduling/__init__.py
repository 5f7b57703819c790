"""Decide which runs of a round execute, in what order, and in which batches.

`stored_progress` finds the runs that lack a result. `schedule` orders them and forms batches, within
the limits of `batches` and the free resources of `room`. `single_runs` holds back replicates that may
be copies, and `early_failure` those that would fail like the first runs.
"""

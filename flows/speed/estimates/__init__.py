"""Estimate the time, memory and disk space of an experiment, for `run --dry-run`.

The cost of a user's model can only be found by running it, but a dry run must finish within seconds
and store nothing. A dry run therefore *tries* a few runs, and extrapolates:

1. `sampling.py` chooses the points to try: the first and the last, then others in a shuffled order.
2. `trial.py` simulates one run of each point and records the measurements in a `TriedRun`.
   `stopwatch.py` measures compile time separately.
3. `storage.py` writes those runs into a temporary ledger, to measure how much the ledger grows.
4. `totals.py` scales these measurements to the whole plan, and adds quorumlab's overhead.
5. `notes.py` asks the model for additional notes to show to the user.

For example, suppose that a run of 10,000 steps has completed 400 steps after 2 s. The run is
stopped, and its full duration is estimated at 50 s. Its first 100 steps are simulated again as a
complete run, and the size of their rows is multiplied by 100.
"""

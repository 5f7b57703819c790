"""What an experiment will cost in time, memory and disk space, for `run --dry-run`.

Nothing but a run can tell what a user's model costs, but a dry run must answer within seconds and
store nothing. So it *tries* a few runs, and extrapolates:

1. `sampling.py` chooses the points to try: the first and the last, then others in a shuffled order.
2. `trial.py` simulates one run of each as a `TriedRun`. `stopwatch.py` keeps compiling apart.
3. `storage.py` writes those runs into a temporary ledger, to see how much it grows.
4. `totals.py` scales all this to the whole plan, and adds what quorumlab itself needs.
5. `notes.py` asks the model what else the user should know.

For example, a run of 10,000 steps that has taken 400 steps in 2 s is stopped, and counts as 50 s. Its
first 100 steps are simulated again as a whole run, and their rows count a hundred times.
"""

"""The values of runs at each step, read a few runs at a time.

- `stored_series`: the series of one run as arrays, for expressions and courses.
- `steps` and `steps_file`: the table with a row for each run and step, and `steps.parquet`.
- `curves` and `aligned_runs`: the series of runs at common steps, or at common `clock_times`.
- `running_sums` and `spans`: the mean and spread at each step, and shorter curves.
"""

"""The values of runs at each step, read a few runs at a time.

- `stored_series`: the series of one run as arrays, for expressions and courses.
- `steps` and `steps_file`: the table with a row for each run and step, and `steps.parquet`.
- `batches` turns that table into arrays, and `aligned_runs` puts them on common steps, or on common
  `clock_times`.
- `curves`: the mean curves of figures, bands and MLflow, from `running_sums` and over `spans`.
"""

"""Generated models that return every type of result, beside pandas on the same objects: `COUNT FIRST_SEED`.

`returned.py` has the values of one call, and `stepped.py` the models that take steps. Each comes with names
and expressions, and with their values by hand. `cases.py` draws a model, with sizes on both sides of every
limit. `comparison.py` runs it, and checks each run's values and these rules:

- A mean covers all runs of its point, or there is none.
- More rows, keys or states in one run change no name.
- Further runs, in another order, change no run's value.
- `Results.means` and `results.csv` agree with `Results.runs`.

The values by hand are on the model's own axis, and assume nothing after the end of a run.
"""

"""What each command does. Its options and its help are declared one folder up.

Most modules have the name of their command. These do not:

- `inspect.py` has `status` and `verify`, `delete.py` has `clean EXPERIMENT`, `extend.py` applies the
  keys of `resume`, and `reconcile.py` also has `publish`.
- `compare_stored.py` chooses between `compare.py` (points against a baseline) and `compare_against.py`
  (each point against its earlier self). `compare_table.py` compares tables of other programs.
- `benchmark_model.py` measures a user's model, and `benchmark.py` measures quorumlab itself.
- `debugger.py` is no command. `replay_debug.py` executes it in the model's Python.
"""

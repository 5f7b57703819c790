"""The implementations of the commands. Options and help texts are declared in the parent package.

Most modules are named after their command. The exceptions are:

- `inspect.py` implements `status` and `verify`, `delete.py` implements `clean EXPERIMENT`,
  `extend.py` applies the overrides of `resume`, and `reconcile.py` also implements `publish`.
- `compare_stored.py` chooses between `compare.py` (points against a baseline) and
  `compare_against.py` (each point against the same point of an earlier experiment).
  `compare_table.py` compares tables from other programs.
- `benchmark_model.py` measures a user's model, and `benchmark.py` measures quorumlab itself.
- `debugger.py` is not a command. It is a script that `replay_debug.py` runs with the model's Python
  interpreter.
"""

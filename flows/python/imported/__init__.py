"""Compare imported modules with their files, which are parsed and compiled but never executed.

Runs import the model's file. The caller's process may have imported that file an hour ago, and the
file or the module may have changed since. If `shop.py` now contains `RATE = 3` and the module in
memory has 2, the runs would not simulate the model that the caller sees. Importing the file again
would reveal the difference, but would also repeat its side effects.

- `model_objects.py` names the model as `FILE.py:NAME`, or refuses it.
- `sources.py` finds the model's file, and the files of the user's modules that the model imports.
- `differences.py` compares a module with its file, and describes the first difference.
- `bytecode.py` compares two functions by their bytecode instructions, so that comments and line
  numbers do not matter.
"""

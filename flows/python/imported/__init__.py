"""Name an imported model by its file, and check that the file still has the imported code.

Runs import the model's file. The caller's process may have imported that file an hour ago, and the
file may have been edited since. The runs would then not simulate the model that the caller sees.

- `model_objects.py` names the model as `FILE.py:NAME`, or refuses it.
- `sources.py` finds the model's file, and the files of the user's modules that the model imports.
- `bytecode.py` compares two functions by their bytecode instructions, so that comments and line
  numbers do not matter.
"""

"""Compare imported modules with their files, which are parsed and compiled but never executed.

Runs import the model's file. The caller's process may have imported it an hour ago, and may have changed
the module since. If `shop.py` now says `RATE = 3` and the module in memory has 2, the runs would not
simulate what the caller sees. Importing the file again would tell, but would also repeat its effects.

- `sources.py` finds the files: the model's, and those of the user's modules that it imports.
- `differences.py` compares a module with its file, and puts the first difference into words.
- `bytecode.py` compares two functions by their instructions, so that comments and moved lines do not count.
"""

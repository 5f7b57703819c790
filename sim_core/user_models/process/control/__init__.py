"""Start the model's process, talk to it, and watch it.

`handle.py` is the pipe to the process, with its limits. `shared_libraries.py` and `spare.py` make the
start quicker. `printed.py` reads what the process prints, `stacks.py` asks where it stands, and
`slow_import.py` tells the user if its import seems to be stuck.
"""

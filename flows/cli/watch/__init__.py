"""`run --watch`: run an experiment again whenever one of its files is saved.

A *round* is one ordinary experiment. `loop.py` runs the rounds in one process, which keeps its imports.
`inputs.py` says which files matter, `saves.py` notices when one is saved, and `made.py` deletes the
experiments of the rounds in between, so that an afternoon of edits does not fill the workspace.

For example, the user saves `model.py` while a round is running. The round stops, since its answer would be
out of date, and the next one begins. Nothing here decides what is simulated again: each round reuses stored
runs as any command does (`sim_core/user_models/reuse.py`).
"""

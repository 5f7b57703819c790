"""`run --watch`: run an experiment again whenever one of its files is saved.

A *round* is one ordinary experiment. `loop.py` runs all rounds in one process, so libraries are
imported only once. `inputs.py` decides which files to watch, and `saves.py` detects when one of
them is saved. Every round's experiment stays until the user deletes it with `clean`.

For example, the user saves `model.py` while a round is running. The round stops, since its results
would be out of date, and the next round begins. This package does not decide which runs are
simulated again: each round reuses stored runs as any command does
(`sim_core/user_models/reuse/code_hash.py`).
"""

"""The attempts at runs: which one a run gets, who may add steps to it, and how its steps are stored.

`attempts` reads the attempts with a run key, and `choice` decides between reusing, resuming and
starting again. `links` points an experiment to the chosen attempt, and `claims` gives one command
the right to write to it. `series`, `rows` and `checkpoint_rows` are the formats of what it writes.
`../store.py` calls these modules within its transactions.
"""

"""Turn the responses of the model's process into what a run stores.

`steps.py` makes the series, `resuming.py` the checkpoints, and `usage.py` the record of what the run
has used.
"""

"""Show an experiment in MLflow while it is simulated.

The driver (`updates`) only tells a second process (`..publisher`) which runs have changed. That one reads
them from the ledger (`tally`) and writes to MLflow (`display`). Publication completes the same MLflow
runs (`..completion`). Without a publication, a file (`..reminders`) sees to it that they are ended.
"""

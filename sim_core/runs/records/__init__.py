"""The tables of runs, such as their agents: a Parquet file each, whose hash is in the ledger."""

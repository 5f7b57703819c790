"""Change what the ledger already holds.

undo a failed extension              extensions
free an experiment's name            keep_old
repair a damaged attempt             restoring
copy experiments to another ledger   copying
delete                               deletion; retention for checkpoints, shorter_tables for tables
"""

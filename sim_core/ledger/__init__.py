"""The append-only ledger: its tables, storage, verification and validation."""

"""Search for the best point. All state is derived from the ledger."""

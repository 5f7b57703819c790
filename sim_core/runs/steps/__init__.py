"""What is kept of a run's steps: their values (`series`) and hashes (`hash_chain`, `series_chain`)."""

"""Save a running model, and restore it."""

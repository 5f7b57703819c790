"""Stage 1: check and parse the overrides that users type."""

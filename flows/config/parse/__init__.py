"""Stage 1: check the overrides that users type, and turn each into an `Override` (`override.py`)."""

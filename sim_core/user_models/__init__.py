"""User-supplied models, written in Python or any other language."""

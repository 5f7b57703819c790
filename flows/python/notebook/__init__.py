"""Models that a notebook or a script defines, and progress in Jupyter. Start with `ways.py`."""

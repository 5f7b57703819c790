"""Adapt errors (`kernel.py`), progress (`progress.py`) and charts (`charts.py`) to a notebook."""

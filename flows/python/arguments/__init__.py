"""Convert the arguments of `run`, `optimise` and `calibrate` to what the command line would give.

`overrides.py` does this. It uses `parameters.py` and `intervention.py` for the values of the points.
"""

"""Time and profile the plain script of a run, in the model's own Python and with its standard library."""

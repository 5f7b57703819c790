"""Timings and profiles of runs, and whether two runs have the same results."""

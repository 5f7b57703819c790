"""Metrics of any model: their names, their meanings, and expressions over their series."""

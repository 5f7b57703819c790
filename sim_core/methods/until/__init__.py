"""Replicates until the means are precise, or the best point is known."""

"""Comparisons of points with a baseline: differences, corrected p-values, and a verdict in words.

scipy.stats is imported only when needed, because it is large.
"""

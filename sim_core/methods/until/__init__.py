"""Add replicates until the means are precise, or the best point is known (`experiment.until`).

`method` wraps the method of a fixed design, which still gives the answer. `stopping` decides how many
replicates each point gets.
"""

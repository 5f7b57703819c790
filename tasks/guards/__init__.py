"""Refuse an experiment whose tables or arrays would fill the disk, or whose runs are not what it asks for.

Its replicates may share a seed, its model may replace a swept setting, or a reporter may change the model.
"""

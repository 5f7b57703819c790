"""Refuse an experiment whose tables or arrays would fill the disk, or whose runs are not what it asks for.

Its replicates may share a seed, or its model may replace a swept setting.
"""

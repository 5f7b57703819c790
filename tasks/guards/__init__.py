"""Refuse an experiment whose tables or arrays would fill the disk, or whose replicates share a seed."""

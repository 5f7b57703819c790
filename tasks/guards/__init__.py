"""Refuse an experiment whose tables would fill the disk, or whose replicates share a seed."""

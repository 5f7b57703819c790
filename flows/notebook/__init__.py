"""Models that are defined in cells, and progress in a notebook."""

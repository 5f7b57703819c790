"""Stage 4: what makes the points of an experiment."""

"""The wording and the tables of comparisons between points."""

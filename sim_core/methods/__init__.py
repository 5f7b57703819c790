"""The kinds of study, a folder each. `base.Method` says what they have in common."""

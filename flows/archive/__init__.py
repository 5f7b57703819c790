"""Archives: a study in one file, from which a stranger can repeat it."""

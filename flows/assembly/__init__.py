"""Assemble an experiment from its overrides, its files and its model."""

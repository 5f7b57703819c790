"""Fit parameters to data. These modules are mathematics alone: they neither run nor read a model."""

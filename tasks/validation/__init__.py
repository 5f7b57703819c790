"""Validation with Great Expectations. No other package imports it."""

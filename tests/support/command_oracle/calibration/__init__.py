"""Calibrations and their scenarios: commands, right answers, and what a user does with them."""

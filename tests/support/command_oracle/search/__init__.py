"""Searches: their commands, their right answers, and what a user does with them."""

"""Versions of a user's project: what they cover, where they are kept, and copies to run them in."""

"""Decide which files an archive contains, and keep the other files and their names out of it.

These modules are steps 1 to 4 and step 7 in `flows/archive/__init__.py`.
"""

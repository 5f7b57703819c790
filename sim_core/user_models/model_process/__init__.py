"""Runs a user's model in the user's interpreter. Needs only the standard library of Python 3.9+.

Requests and answers are JSON lines on stdin and stdout; start reading at `server`. Imports are
relative, because quorumlab is not installed there.
"""

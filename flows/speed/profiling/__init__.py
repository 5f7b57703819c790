"""`quorumlab profile`: where one run spends its time and memory.

`first_run.py` executes the first point under each profiler. For a user's model, `profile.py` takes
the measurements, and `files.py` prints them and writes the page.
"""

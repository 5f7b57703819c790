"""The files of runs in a workspace: what each run has printed and written, and its tables.

`run_files` says where they are, and stores them. `small_files` keeps the small ones in one SQLite file.
"""

"""Record what quorumlab gives for small studies of every kind, and compare two recordings.

A change that should alter no behaviour, such as a refactoring, must leave the recording as it is:

    python -m tests.support.recording record /tmp/before    # on the old commit
    python -m tests.support.recording record /tmp/after --only compose
    python -m tests.support.recording compare /tmp/before /tmp/after

`--only` takes groups or names of the cases in `cases.yaml`. The groups are `compose`, `frame`,
`inference`, `names`, `cells` and `engine`. The recorder uses only commands and the public Python
API. So the Python of another checkout can run it from this one, and records its own quorumlab.

A recording has a text file for each case. It holds what each step has printed, the frames of each
experiment, and the files that were written. A line is a printed line, a column of a table, or a
key of a JSON file with all its values. A new column therefore shows as one new line.

`steps.py` executes a case, `lines.py` turns its results into lines, and `differences.py` compares.
"""

"""The benchmarks of quorumlab itself, and the reports that all benchmarks share.

A *case* (`cases.py`) is a thing to measure, such as a whole `quorumlab run`. Timings depend on the
machine, so a case may have a *reference*: the same work without quorumlab. `measuring.py` samples
the case and its reference alternately, and the ratio of their times can be compared between
machines. `samples.py` takes one measurement, and `parts.py` times components inside this process.

`running.py` measures cases and prints the table. `reports.py` reads and compares reports, and
`publishing.py` stores reports in the workspace and in MLflow. The comparisons of whole studies with
plain scripts are for contributors, and are in `tests/benchmarks/programs`.
"""

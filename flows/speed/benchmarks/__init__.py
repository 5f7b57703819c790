"""The benchmarks of quorumlab itself, and the reports that all benchmarks share.

A *case* (`cases.py`) is a thing to measure, such as a whole `quorumlab run`. Timings depend on the
machine, so a case may have a *reference*: the same work without quorumlab. `measuring.py` samples
the case and its reference alternately, and the ratio of their times can be compared between
machines. For example, a sweep of a Mesa model is compared with Mesa's `batch_run`.

- The workloads are in `shapes.py` and `everyday.py`, with the models in `workloads.py` and
  `everyday_models.py`. `parts.py` times individual components of quorumlab inside this process.
- The references are in `pool.py`, `everyday.py` and `usual_stack.py`.
- `samples.py` takes one measurement. `reports.py` reads and compares reports, and `publishing.py`
  stores reports in the workspace and in MLflow.
"""

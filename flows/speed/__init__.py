"""Measure the speed of a user's model, of a planned experiment, and of quorumlab itself.

Most of this package is for users who tune a model: `profile` finds the slow lines,
`benchmark --against` shows whether an edit is faster and gives the same results, and a scheduled
study detects slowdowns. A machine's speed changes from minute to minute, so a time is never
compared with a stored time. Instead, the earlier version is executed again, alternating with the
current version.

    model_benchmark.py  `quorumlab benchmark` for a user's model
    watch.py            times the model of a scheduled experiment
    profiling/          `quorumlab profile`
    timing/             what these three share
    estimates/          `run --dry-run`
    benchmarks/         `quorumlab benchmark` for quorumlab itself
"""

# Invalid runs are quarantined, and the command fails.
mode: strict
expectations: [] # custom expectations on metrics, steps and tables; see docs/guides/metrics.md

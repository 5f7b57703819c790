# Invalid runs are quarantined, and the command fails.
mode: strict
expectations: [] # custom expectations on each run's metrics; see docs/guides/your-own-model.md

# Invalid runs are reported but still included in the results.
mode: warn
expectations: [] # custom expectations on each run's metrics; see docs/guides/your-own-model.md

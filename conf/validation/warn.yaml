# Invalid runs are reported but still included in the results.
mode: warn
expectations: [] # custom expectations on metrics, steps and tables; see docs/guides/metrics.md

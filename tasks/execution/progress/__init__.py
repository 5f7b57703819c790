"""Tell the user how the runs are going. Nothing here changes what is simulated.

`workload` says what each worker is doing, and how much time is left. `failures` reports each failed
run, and `unfinished_runs` keeps what running and failed runs have printed and written.
`isolation_cost` suggests `isolation=none` where it would save much time.
"""

"""Compare results or times with earlier ones: after an edit, in a schedule, or in a benchmark.

`regression` compares each point with the same point of an earlier experiment, and `references`
decides which experiment that is. `speed` tests for a slowdown, and `speed_growth` estimates how
the time of a run grows with a setting.
"""

# Each factor at its two ends while the others stay, for a tornado chart.
kind: one_at_a_time
factors: null # KEY: {low: ..., high: ...}, a distribution, or KEY: [value, ...]

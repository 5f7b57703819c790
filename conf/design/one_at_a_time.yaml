# Each factor at its low and high value while the other factors stay fixed, for a tornado chart.
kind: one_at_a_time
factors: null # KEY: {low: ..., high: ...}, a distribution, or KEY: [value, ...]

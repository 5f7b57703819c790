# All combinations of the factors' values.
kind: grid
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
levels: 5 # number of values taken from each range

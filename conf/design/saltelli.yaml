# Saltelli sampling, for first-order and total-order Sobol' indices.
kind: saltelli
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
samples: 64 # ideally a power of two; gives samples * (factors + 2) points
seed: null # null: experiment.seed
seed_per_point: false # true: each point has its own random numbers

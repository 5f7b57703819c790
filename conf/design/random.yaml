# Points drawn independently of each other.
kind: random
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
samples: 64
seed: null # null: experiment.seed
seed_per_point: false # true: each point has its own random numbers

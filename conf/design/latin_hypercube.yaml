# Points that divide the range of every factor evenly.
kind: latin_hypercube
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
samples: 64
seed: null # null: experiment.seed
seed_per_point: false # true: each point has its own random numbers

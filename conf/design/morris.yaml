# Morris screening: changes one factor at a time to find the factors that matter.
kind: morris
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
samples: 20 # trajectories
levels: 4 # number of values taken from each range
seed: null # null: experiment.seed
seed_per_point: false # true: each point has its own random numbers

# A scrambled Sobol' sequence, which fills the space evenly. You can add samples later.
kind: sobol
factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
samples: 64 # ideally a power of two
seed: null # null: experiment.seed
seed_per_point: false # true: each point has its own random numbers

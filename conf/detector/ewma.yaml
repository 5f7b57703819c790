# EWMA control chart of each feature (Roberts 1959); a fixed threshold is L.
kind: ewma
weight: 0.1 # weight of the newest flow (lambda)
moments: warmup # or known: mean 0, variance 1
learn: true
learning_rate: 0.02 # weight of one step
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile

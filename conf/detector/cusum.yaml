# CUSUM control chart of each feature (Page 1954); a fixed threshold is h.
kind: cusum
slack: 0.5 # half the shift to detect, in standard deviations (k)
moments: warmup # or known: mean 0, variance 1
learn: true
learning_rate: 0.02 # weight of one step
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile

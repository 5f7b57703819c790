# Histogram of each feature (Goldstein and Dengel 2012), with exponential forgetting.
kind: hbos
bins: 10 # equal-width bins over the range of the warm-up
learn: true
learning_rate: 0.02 # weight of one step
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile

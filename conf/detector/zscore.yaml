# Exponentially weighted mean and variance of each feature (Finch 2009).
kind: zscore
aggregate: mean_square # or max: the largest absolute z, a Shewhart chart with moments=known, learn=false
# or upper_tail: -log(1 - Phi(z)) of the largest z; with one normal feature, the false alarm rate is exp(-threshold)
moments: warmup # or known: mean 0, variance 1
learn: true
learning_rate: 0.02 # weight of one step
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile
robust: false

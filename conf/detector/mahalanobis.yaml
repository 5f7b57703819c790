# Mahalanobis distance on an exponentially weighted correlation matrix.
kind: mahalanobis
learn: true
learning_rate: 0.02 # weight of one step
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile
ridge: 0.001

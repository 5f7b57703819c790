# Tail probabilities of each feature over the last learned flows (Li et al. 2022).
kind: ecod
window: 512 # flows; sorted again after every window / 8 new flows
learn: true
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile

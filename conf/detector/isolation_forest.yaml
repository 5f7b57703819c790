# Isolation Forest (Liu, Ting and Zhou 2008) on a sliding window; 290 kB per node.
kind: isolation_forest
trees: 100
window: 512 # recent flows used for a refit; each tree samples 256 of them
refit_every: 50 # learning steps between refits, staggered across nodes
learn: true
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile
samples: 256
shared: false

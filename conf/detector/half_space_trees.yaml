# Streaming half-space trees (Tan, Ting and Liu 2011); 41 kB per node at these settings.
kind: half_space_trees
trees: 10
height: 8
window: 250 # learned flows between updates of the reference masses
learn: true
threshold:
  mode: calibrated # or fixed, quantile
  value: 3.0 # for mode=fixed
  share: 0.01 # for mode=calibrated and mode=quantile
size_limit: 0.1

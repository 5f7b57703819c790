# @package _global_
# AUROC of every detector on the smtp set, fitted on half of its benign rows, learning off.
# docs/built-in/traffic.md compares the results with other libraries.
defaults:
  - override /model: network
  - override /traffic: smtp
  - override /dissemination: none

experiment:
  question: Which detector tells attacks from benign traffic best in the smtp data set?
  replicates: 5

# 960,000 flows per run contain about 600 samples of the same 30 attacks: accurate to 0.01, or 0.02 for other attacks.
simulation: {nodes: 8, flows_per_node: 500, steps: 240}
signature: {min_support: 501} # more than the flows per step, which disables proposals

# Control charts depend on the order of flows, which is random here. They are included for completeness.
points:
  zscore: [detector=zscore, detector.learn=false]
  zscore_max: [detector=zscore, detector.aggregate=max, detector.learn=false]
  mahalanobis: [detector=mahalanobis, detector.learn=false]
  half_space_trees: [detector=half_space_trees, detector.learn=false]
  isolation_forest: [detector=isolation_forest, detector.learn=false]
  ecod: [detector=ecod, detector.learn=false]
  hbos: [detector=hbos, detector.learn=false]
  ewma: [detector=ewma, detector.learn=false]
  cusum: [detector=cusum, detector.learn=false]

outcomes:
  area_under_roc: auroc:higher
  f1_score: f1:higher

titles:
  point: Detector
  area_under_roc: Area under the ROC curve
  f1_score: F1 score at the detector's threshold

figures:
  detectors: {x: point, y: [area_under_roc, f1_score], facet: outcome, kind: bar}

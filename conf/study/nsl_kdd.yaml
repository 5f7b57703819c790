# @package _global_
# How do the detectors perform on recorded traffic, and does sharing signatures help? docs/built-in/studies.md has the results.
defaults:
  - override /model: network
  - override /traffic: nsl_kdd

experiment:
  replicates: 20

simulation: {nodes: 50, flows_per_node: 20, steps: 50}

comparison:
  baseline: none-zscore
  metrics: [auroc, recall, precision, f1, benign_blocked_share]

# More than half of KDDTest+ is attacks, so a detector that keeps learning treats them as normal.

points:
  none-zscore: [dissemination=none, detector=zscore, detector.learn=false]
  none-mahalanobis: [dissemination=none, detector=mahalanobis, detector.learn=false]
  none-ecod: [dissemination=none, detector=ecod, detector.learn=false]
  none-hbos: [dissemination=none, detector=hbos, detector.learn=false]
  none-half_space_trees: [dissemination=none, detector=half_space_trees, detector.learn=false]
  none-isolation_forest: [dissemination=none, detector=isolation_forest, detector.learn=false]
  ledger-zscore: [dissemination=ledger, detector=zscore, detector.learn=false]
  ledger-mahalanobis: [dissemination=ledger, detector=mahalanobis, detector.learn=false]
  ledger-ecod: [dissemination=ledger, detector=ecod, detector.learn=false]
  ledger-hbos: [dissemination=ledger, detector=hbos, detector.learn=false]
  ledger-half_space_trees: [dissemination=ledger, detector=half_space_trees, detector.learn=false]
  ledger-isolation_forest: [dissemination=ledger, detector=isolation_forest, detector.learn=false]
  none-zscore-learning: [dissemination=none, detector=zscore]
  ledger-zscore-learning: [dissemination=ledger, detector=zscore]

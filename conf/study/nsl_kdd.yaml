# @package _global_
defaults:
  - override /model: network
  - override /traffic: nsl_kdd

experiment:
  question: Does sharing signatures help each detector on recorded traffic?
  replicates: 20
  labels: "{dissemination}-{detector}"

simulation: {nodes: 50, flows_per_node: 20, steps: 50}

# More than half of KDDTest+ is attacks, so a detector that keeps learning treats them as normal.
points:
  grid: ["dissemination=none,ledger", "detector=zscore,mahalanobis,ecod,hbos,half_space_trees,isolation_forest", detector.learn=false]
  none-zscore-learning: [dissemination=none, detector=zscore]
  ledger-zscore-learning: [dissemination=ledger, detector=zscore]

outcomes:
  detected_percent: 100 * recall
  blocked_percent: 100 * benign_blocked_share

titles:
  detector: Detector
  dissemination=none: Each node alone
  dissemination=ledger: Shared signatures
  detected_percent: Attack flows detected (%)
  blocked_percent: Benign traffic blocked (%)

figures:
  sharing:
    x: detector
    y: [detected_percent, blocked_percent]
    color: dissemination
    facet: outcome
    kind: bar
    where: {part: grid}
    titles: {color: ""}

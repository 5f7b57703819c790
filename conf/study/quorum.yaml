# @package _global_
defaults:
  - override /model: network
  - override /adversary: colluder
  - override /consensus: supermajority

experiment:
  question: How does a quorum trade missed threats against false blocks?
  replicates: 50
  labels: "{part}-{consensus.share:.2f}"

simulation: {nodes: 50}

# consensus.share is the share of the votes cast that confirms a signature.
points:
  honest: [adversary.share=0, "consensus.share=0.51,0.55,0.6,0.65,0.7,0.75,0.8,0.9"]
  colluders: [adversary.share=0.3, "consensus.share=0.51,0.55,0.6,0.65,0.7,0.75,0.8,0.9"]

outcomes:
  blocked_percent: 100 * benign_blocked_share
  missed_percent: 100 * (1 - detected_share)

titles:
  consensus.share: Quorum (share of votes)
  blocked_percent: Benign traffic blocked (%)
  missed_percent: Threats never confirmed (%)
  honest: All nodes honest
  colluders: 30 % collude

figures:
  trade_off:
    x: consensus.share
    y: [blocked_percent, missed_percent]
    color: part
    facet: outcome
    errorbar: ci
    titles: {color: ""}

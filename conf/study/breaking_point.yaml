# @package _global_
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  question: How many colluding nodes does each voting rule survive?
  replicates: 30
  labels: "{consensus}-{adversary.share}"

simulation: {nodes: 50}

points:
  grid: ["consensus=majority,weighted,supermajority,bft", "adversary.share=0,0.1,0.2,0.3,0.35,0.4,0.45,0.5"]

outcomes:
  blocked_percent: 100 * benign_blocked_share
  missed_percent: 100 * (1 - detected_share)

thresholds:
  blocking: {x: adversary.share, y: blocked_percent, level: 10}
  missing: {x: adversary.share, y: missed_percent, level: 50}

titles:
  adversary.share: Share of colluding nodes
  consensus: Voting rule
  consensus=majority: Majority
  consensus=weighted: Majority, weighted by reputation
  consensus=supermajority: Two thirds of the votes
  consensus=bft: Two thirds of the nodes (BFT)
  blocked_percent: Benign traffic blocked (%)
  missed_percent: Threats never confirmed (%)

figures:
  breaking_point:
    x: adversary.share
    y: [blocked_percent, missed_percent]
    color: consensus
    facet: outcome
    errorbar: ci

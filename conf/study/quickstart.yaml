# @package _global_
# Are five voters enough for fifty nodes when one node in five colludes?
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  replicates: 20

simulation: {nodes: 50}
adversary: {share: 0.2}

comparison:
  baseline: fifty-vote
  metrics: [benign_blocked_share, false_confirmations, messages_sent]

points:
  fifty-vote: [consensus.committee=50]
  five-vote: [consensus.committee=5]

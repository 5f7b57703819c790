# @package _global_
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  question: Are five voters enough for fifty nodes when one node in five colludes?
  replicates: 20

simulation: {nodes: 50}
adversary: {share: 0.2}

points:
  fifty-vote: [consensus.committee=50]
  five-vote: [consensus.committee=5]

comparison:
  baseline: fifty-vote
  metrics: [benign_blocked_share, false_confirmations, messages_sent]

titles:
  fifty-vote: All fifty nodes vote
  five-vote: Five nodes vote
  step: Step
  100 * benign_blocked_share: Benign traffic blocked (%)
  # The campaigns of conf/traffic/synthetic.yaml begin at these steps. Change both together.
  step=15: Port scan begins
  step=35: DDoS begins
  step=55: Exfiltration begins

figures:
  blocked: {x: step, y: 100 * benign_blocked_share, color: point, titles: {color: ""}}

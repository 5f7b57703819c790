# @package _global_
# How does a quorum trade missed threats against false blocks? docs/built-in/studies.md has the results.
defaults:
  - override /model: network
  - override /adversary: colluder
  - override /consensus: supermajority

experiment:
  replicates: 50

simulation: {nodes: 50}

comparison:
  baseline: colluders-0.51
  metrics: [f1, recall, benign_blocked_share, detected_share, detection_delay_steps]

# consensus.share is the share of votes cast needed to confirm. Either no nodes or 30 % of them collude.

points:
  honest-0.51: [adversary.share=0, consensus.share=0.51]
  honest-0.55: [adversary.share=0, consensus.share=0.55]
  honest-0.60: [adversary.share=0, consensus.share=0.6]
  honest-0.65: [adversary.share=0, consensus.share=0.65]
  honest-0.70: [adversary.share=0, consensus.share=0.7]
  honest-0.75: [adversary.share=0, consensus.share=0.75]
  honest-0.80: [adversary.share=0, consensus.share=0.8]
  honest-0.90: [adversary.share=0, consensus.share=0.9]
  colluders-0.51: [adversary.share=0.3, consensus.share=0.51]
  colluders-0.55: [adversary.share=0.3, consensus.share=0.55]
  colluders-0.60: [adversary.share=0.3, consensus.share=0.6]
  colluders-0.65: [adversary.share=0.3, consensus.share=0.65]
  colluders-0.70: [adversary.share=0.3, consensus.share=0.7]
  colluders-0.75: [adversary.share=0.3, consensus.share=0.75]
  colluders-0.80: [adversary.share=0.3, consensus.share=0.8]
  colluders-0.90: [adversary.share=0.3, consensus.share=0.9]

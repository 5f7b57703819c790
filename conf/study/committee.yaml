# @package _global_
# How large must a voting committee be? docs/built-in/studies.md has the results.
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  replicates: 50

simulation: {nodes: 50}

comparison:
  metrics: [benign_blocked_share, detected_share, f1, messages_sent]

# Committees are sampled at random. Either no nodes or 20 % of them collude.
points:
  honest-3: [consensus.committee=3, adversary.share=0]
  honest-5: [consensus.committee=5, adversary.share=0]
  honest-9: [consensus.committee=9, adversary.share=0]
  honest-15: [consensus.committee=15, adversary.share=0]
  honest-25: [consensus.committee=25, adversary.share=0]
  honest-50: [consensus.committee=50, adversary.share=0]
  colluders-3: [consensus.committee=3, adversary.share=0.2]
  colluders-5: [consensus.committee=5, adversary.share=0.2]
  colluders-9: [consensus.committee=9, adversary.share=0.2]
  colluders-15: [consensus.committee=15, adversary.share=0.2]
  colluders-25: [consensus.committee=25, adversary.share=0.2]
  colluders-50: [consensus.committee=50, adversary.share=0.2]

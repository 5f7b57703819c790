# @package _global_
defaults:
  - override /model: network

experiment:
  question: Does sharing signatures still help when nodes see different traffic?
  replicates: 40
  labels: "{dissemination}-{traffic.mixture_alpha}"

simulation: {nodes: 50}

# A node's shares of the five services come from a Dirichlet distribution: the smaller its parameter
# traffic.mixture_alpha, the fewer services a node has. At 1000 all nodes see the same mixture.
points:
  grid: ["dissemination=none,ledger", "traffic.mixture_alpha=0.05,0.1,0.3,1,10,1000"]

outcomes:
  f1_percent: 100 * f1
  blocked_percent: 100 * benign_blocked_share
  immune_percent: 100 * immunity_share

titles:
  traffic.mixture_alpha: 'Similarity of traffic (Dirichlet $\alpha$)'
  dissemination=none: Each node alone
  dissemination=ledger: Shared signatures
  f1_percent: F1 score (%)
  blocked_percent: Benign traffic blocked (%)
  immune_percent: Immune nodes (%)

figures:
  different_traffic:
    x: traffic.mixture_alpha
    y: [f1_percent, blocked_percent, immune_percent]
    color: dissemination
    facet: outcome
    errorbar: ci
    titles: {color: ""}

# @package _global_
# How much does it hurt when nodes see different traffic? docs/built-in/studies.md has the results.
defaults:
  - override /model: network

experiment:
  replicates: 40

simulation: {nodes: 50}

comparison:
  baseline: ledger-1000
  metrics: [f1, recall, benign_blocked_share, immunity_share]

# A node's shares of the five services come from a Dirichlet distribution: the smaller its parameter
# traffic.mixture_alpha, the fewer services a node has. At 1000 all nodes see the same mixture.

points:
  none-0.05: [dissemination=none, traffic.mixture_alpha=0.05]
  none-0.1: [dissemination=none, traffic.mixture_alpha=0.1]
  none-0.3: [dissemination=none, traffic.mixture_alpha=0.3]
  none-1: [dissemination=none, traffic.mixture_alpha=1]
  none-10: [dissemination=none, traffic.mixture_alpha=10]
  none-1000: [dissemination=none, traffic.mixture_alpha=1000]
  ledger-0.05: [dissemination=ledger, traffic.mixture_alpha=0.05]
  ledger-0.1: [dissemination=ledger, traffic.mixture_alpha=0.1]
  ledger-0.3: [dissemination=ledger, traffic.mixture_alpha=0.3]
  ledger-1: [dissemination=ledger, traffic.mixture_alpha=1]
  ledger-10: [dissemination=ledger, traffic.mixture_alpha=10]
  ledger-1000: [dissemination=ledger, traffic.mixture_alpha=1000]

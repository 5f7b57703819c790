# @package _global_
# When does cooperating beat isolation, and how near does it come to a centralised detector?
# docs/built-in/studies.md has the results.
defaults:
  - override /model: network

experiment:
  replicates: 40

simulation: {nodes: 50}

# Slow exfiltration from 20 % of the nodes, then a second wave on all nodes, which may have been warned.
traffic:
  campaigns:
    - {family: exfiltration, start: 15, duration: 30, node_share: 0.2, flow_share: 0.3, intensity: 1.0}
    - {family: exfiltration, start: 60, duration: 40, node_share: 1.0, flow_share: 0.3, intensity: 1.0}

metrics: {from_step: 60} # measure only the second wave

comparison:
  baseline: none-1
  metrics: [f1, recall, benign_blocked_share, immunity_share]

# intensity: how far attack flows are from benign ones, as a factor of the family's usual distance

points:
  none-0.5: [dissemination=none, traffic.campaigns.0.intensity=0.5, traffic.campaigns.1.intensity=0.5]
  none-0.75: [dissemination=none, traffic.campaigns.0.intensity=0.75, traffic.campaigns.1.intensity=0.75]
  none-1: [dissemination=none, traffic.campaigns.0.intensity=1, traffic.campaigns.1.intensity=1]
  none-1.25: [dissemination=none, traffic.campaigns.0.intensity=1.25, traffic.campaigns.1.intensity=1.25]
  none-1.5: [dissemination=none, traffic.campaigns.0.intensity=1.5, traffic.campaigns.1.intensity=1.5]
  none-2: [dissemination=none, traffic.campaigns.0.intensity=2, traffic.campaigns.1.intensity=2]
  none-3: [dissemination=none, traffic.campaigns.0.intensity=3, traffic.campaigns.1.intensity=3]
  ledger-0.5: [dissemination=ledger, traffic.campaigns.0.intensity=0.5, traffic.campaigns.1.intensity=0.5]
  ledger-0.75: [dissemination=ledger, traffic.campaigns.0.intensity=0.75, traffic.campaigns.1.intensity=0.75]
  ledger-1: [dissemination=ledger, traffic.campaigns.0.intensity=1, traffic.campaigns.1.intensity=1]
  ledger-1.25: [dissemination=ledger, traffic.campaigns.0.intensity=1.25, traffic.campaigns.1.intensity=1.25]
  ledger-1.5: [dissemination=ledger, traffic.campaigns.0.intensity=1.5, traffic.campaigns.1.intensity=1.5]
  ledger-2: [dissemination=ledger, traffic.campaigns.0.intensity=2, traffic.campaigns.1.intensity=2]
  ledger-3: [dissemination=ledger, traffic.campaigns.0.intensity=3, traffic.campaigns.1.intensity=3]
  push_pull-0.5: [dissemination=push_pull, traffic.campaigns.0.intensity=0.5, traffic.campaigns.1.intensity=0.5]
  push_pull-0.75: [dissemination=push_pull, traffic.campaigns.0.intensity=0.75, traffic.campaigns.1.intensity=0.75]
  push_pull-1: [dissemination=push_pull, traffic.campaigns.0.intensity=1, traffic.campaigns.1.intensity=1]
  push_pull-1.25: [dissemination=push_pull, traffic.campaigns.0.intensity=1.25, traffic.campaigns.1.intensity=1.25]
  push_pull-1.5: [dissemination=push_pull, traffic.campaigns.0.intensity=1.5, traffic.campaigns.1.intensity=1.5]
  push_pull-2: [dissemination=push_pull, traffic.campaigns.0.intensity=2, traffic.campaigns.1.intensity=2]
  push_pull-3: [dissemination=push_pull, traffic.campaigns.0.intensity=3, traffic.campaigns.1.intensity=3]
  centralised-0.5: [dissemination=centralised, traffic.campaigns.0.intensity=0.5, traffic.campaigns.1.intensity=0.5]
  centralised-0.75: [dissemination=centralised, traffic.campaigns.0.intensity=0.75, traffic.campaigns.1.intensity=0.75]
  centralised-1: [dissemination=centralised, traffic.campaigns.0.intensity=1, traffic.campaigns.1.intensity=1]
  centralised-1.25: [dissemination=centralised, traffic.campaigns.0.intensity=1.25, traffic.campaigns.1.intensity=1.25]
  centralised-1.5: [dissemination=centralised, traffic.campaigns.0.intensity=1.5, traffic.campaigns.1.intensity=1.5]
  centralised-2: [dissemination=centralised, traffic.campaigns.0.intensity=2, traffic.campaigns.1.intensity=2]
  centralised-3: [dissemination=centralised, traffic.campaigns.0.intensity=3, traffic.campaigns.1.intensity=3]

# @package _global_
defaults:
  - override /model: network

experiment:
  question: When does sharing signatures detect more than working alone?
  replicates: 40
  labels: "{dissemination}-{traffic.campaigns.0.intensity}"

simulation: {nodes: 50}

# Slow exfiltration from 20 % of the nodes, then a second wave on all nodes, which may have been warned.
# The intensity is the distance of attack flows from benign ones, as a factor of the family's usual one.
traffic:
  campaigns:
    - {family: exfiltration, start: 15, duration: 30, node_share: 0.2, flow_share: 0.3, intensity: 1.0}
    - {family: exfiltration, start: 60, duration: 40, node_share: 1.0, flow_share: 0.3, intensity: "${traffic.campaigns.0.intensity}"}

metrics: {from_step: 60} # measure only the second wave

points:
  grid: ["dissemination=none,ledger,push_pull,centralised", "traffic.campaigns.0.intensity=0.5,0.75,1,1.25,1.5,2,3"]

outcomes:
  f1_percent: 100 * f1
  blocked_percent: 100 * benign_blocked_share

titles:
  traffic.campaigns.0.intensity: Intensity of the attack
  dissemination=none: Each node alone
  dissemination=ledger: Shared ledger
  dissemination=push_pull: Gossip
  dissemination=centralised: One central detector
  f1_percent: F1 score in the second wave (%)
  blocked_percent: Benign traffic blocked (%)

figures:
  cooperation:
    x: traffic.campaigns.0.intensity
    y: [f1_percent, blocked_percent]
    color: dissemination
    facet: outcome
    errorbar: ci
    titles: {color: ""}

# @package _global_
defaults:
  - override /model: network
  - override /adversary: colluder

experiment:
  question: How large must a voting committee be?
  replicates: 50
  labels: "{part}-{consensus.committee}"

simulation: {nodes: 50}

# Each signature gets its own committee, which is sampled at random.
points:
  honest: ["consensus.committee=3,5,9,15,25,50", adversary.share=0]
  colluders: ["consensus.committee=3,5,9,15,25,50", adversary.share=0.2]

outcomes:
  blocked_percent: 100 * benign_blocked_share
  messages_per_node: messages_sent / simulation.nodes

titles:
  consensus.committee: Voters
  blocked_percent: Benign traffic blocked (%)
  messages_per_node: Messages sent per node
  honest: All nodes honest
  colluders: 20 % collude

figures:
  committee:
    x: consensus.committee
    y: [blocked_percent, messages_per_node]
    color: part
    facet: outcome
    errorbar: ci
    titles: {color: ""}

# @package _global_
defaults:
  - override /model: network

experiment:
  question: What does it cost to replace the shared ledger with gossip?
  replicates: 25
  labels: "{topology}-{dissemination}"

simulation: {nodes: 50}

points:
  ledger: [dissemination=ledger]
  gossip: ["topology=complete,random,scale_free,small_world,ring", "dissemination=push,pull,push_pull,flood"]

outcomes:
  immune_percent: 100 * immunity_share
  messages_per_node: messages_sent / simulation.nodes

titles:
  topology: Graph
  topology=scale_free: scale-free
  topology=small_world: small world
  dissemination=ledger: shared ledger
  dissemination=push_pull: push-pull
  immune_percent: Immune nodes (%)
  messages_per_node: Messages sent per node

figures:
  cost:
    x: topology
    y: [immune_percent, messages_per_node]
    color: dissemination
    facet: outcome
    kind: bar
    titles: {color: ""}

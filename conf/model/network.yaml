# @package _global_
# Nodes monitor traffic, propose attack signatures, vote on them and block confirmed attacks.
defaults:
  - _self_
  - /traffic: synthetic # the traffic that nodes monitor
  - /detector: zscore # the anomaly detector of each node
  - /topology: complete # how nodes are connected
  - /dissemination: ledger # how proposals and decisions spread
  - /consensus: majority # when a proposal is confirmed
  - /adversary: none # how malicious nodes behave
  - optional /consensus@intervention.consensus: null # new rule from intervention.step
  - optional /adversary@intervention.adversary: null # new adversary from intervention.step

model: network

simulation:
  nodes: 100
  flows_per_node: 20
  steps: 100
  activation: simultaneous # processing order of a step's proposals; or random, priority

signature:
  min_support: 3
  cooldown_steps: 10
  match_radius: 2.0
  min_scale: 0.5

voting:
  mode: detector
  competence: 0.8
  max_benign_coverage: 0.05
  unseen: judge
  unseen_neighbours: 3
  unseen_radius: 4.0
  min_history: 8

response:
  blacklist_capacity: 16

churn:
  crash_rate: 0.0
  recovery_rate: 0.1

metrics:
  from_step: 0
  auroc_every: 10

# A change of policy during a run, see docs/built-in/plugins.md. Null sections are unchanged.
# consensus and adversary are config groups: consensus@intervention.consensus=bft
intervention:
  step: null # first step with the new policy; null: never
  consensus: null
  adversary: null
  voting: null
  signature: null

# @package _global_
# What does it cost to do without a shared ledger? docs/built-in/studies.md has the results.
defaults:
  - override /model: network

experiment:
  replicates: 25

simulation: {nodes: 50}

comparison:
  baseline: ledger
  metrics: [immunity_share, detection_delay_steps, messages_sent, f1]

points:
  ledger: [dissemination=ledger]
  complete-push: [topology=complete, dissemination=push]
  complete-pull: [topology=complete, dissemination=pull]
  complete-push_pull: [topology=complete, dissemination=push_pull]
  complete-flood: [topology=complete, dissemination=flood]
  random-push: [topology=random, dissemination=push]
  random-pull: [topology=random, dissemination=pull]
  random-push_pull: [topology=random, dissemination=push_pull]
  random-flood: [topology=random, dissemination=flood]
  scale_free-push: [topology=scale_free, dissemination=push]
  scale_free-pull: [topology=scale_free, dissemination=pull]
  scale_free-push_pull: [topology=scale_free, dissemination=push_pull]
  scale_free-flood: [topology=scale_free, dissemination=flood]
  small_world-push: [topology=small_world, dissemination=push]
  small_world-pull: [topology=small_world, dissemination=pull]
  small_world-push_pull: [topology=small_world, dissemination=push_pull]
  small_world-flood: [topology=small_world, dissemination=flood]
  ring-push: [topology=ring, dissemination=push]
  ring-pull: [topology=ring, dissemination=pull]
  ring-push_pull: [topology=ring, dissemination=push_pull]
  ring-flood: [topology=ring, dissemination=flood]

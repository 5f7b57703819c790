# @package _global_
# A small machine: one process of low priority, no Ray, no server, at most 512 MB. Nothing here changes a result.
# `quorumlab publish` draws the plots and publishes to MLflow later.
defaults:
  - override /executor: inline
  - override /orchestrator: none
  - override /tracking: "off"

executor:
  nice: 10

limits:
  max_estimated_mb: 80 # for a run's arrays; keeps the whole process below 512 MB

output:
  tables: false
  plots: false

retention:
  every_hours: 24
  max_workspace_mb: 1000

adaptation:
  enabled: true

logging:
  level: ERROR

# @package _global_
# A shared server: one worker per CPU, a memory limit per run, daily clean-up,
# and throttling under load. Nothing here changes a result.
defaults:
  - override /executor: auto

executor:
  object_store_mb: 8192

limits:
  memory_mb: 4096

retention:
  every_hours: 24

adaptation:
  enabled: true

logging:
  level: WARNING
  format: json

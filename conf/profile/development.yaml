# @package _global_
# For developing a study on a workstation: two workers, memory profiling and debug logs.
# Nothing here changes a result.
defaults:
  - override /executor: processes

executor:
  num_cpus: 2

adaptation:
  enabled: true

profiling:
  kind: growth

logging:
  level: DEBUG

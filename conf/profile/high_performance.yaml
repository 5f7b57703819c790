# @package _global_
# A dedicated machine: one worker process per CPU, without Ray.
# Nothing here changes a result.
defaults:
  - override /executor: processes

logging:
  level: WARNING
  format: json

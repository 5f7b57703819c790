# Rules for Prometheus, with the thresholds of `alerts` in conf/config.yaml. Each has its advice.
groups:
  - name: quorumlab
    rules:
      - alert: ProcessorsUsedByOthers
        expr: quorumlab_resource{name="other_programs_cpu_percentage"} > 85
        for: 1m
        annotations:
          advice: See what else runs on this machine, or lower executor.num_cpus.
      - alert: MemoryFull
        expr: quorumlab_resource{name="system_memory_usage_percentage"} > 90
        annotations:
          advice: Lower executor.num_cpus, set limits.memory_mb, or end other programs.
      - alert: LedgerSlow
        expr: >-
          rate(quorumlab_operation_busy_seconds_total{operation=~"(ledger|checkpoint).*"}[1m])
          / rate(quorumlab_operations_total[1m]) > 1
        annotations:
          advice: Look for slow queries in the log, and check the disk.
      - alert: OperationsFail
        expr: rate(quorumlab_operation_errors_total[5m]) / rate(quorumlab_operations_total[5m]) > 0.05
        annotations:
          advice: quorumlab status names what failed, and why.
      - alert: ThroughputDropped
        expr: rate(quorumlab_node_steps_total[1m]) < 0.8 * rate(quorumlab_node_steps_total[5m] offset 1m)
        for: 1m
        annotations:
          advice: See what else runs on this machine; quorumlab status shows which points are running.
      - alert: Stalled
        expr: rate(quorumlab_steps_total[1m]) == 0 and on(instance) quorumlab_operation_in_flight{operation="shard"} > 0
        annotations:
          advice: A worker hangs. limits.max_seconds ends such a run.

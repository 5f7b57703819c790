# Scrapes running experiments, the push gateway (for short experiments), and Ray.
#   prometheus --config.file=deployments/monitoring/prometheus.yml --web.listen-address=127.0.0.1:9090 \
#     --storage.tsdb.retention.time=30d
# How-to: deployments/README.md
global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: ["alerts.yml"]

scrape_configs:
  # monitoring.port=9464; it answers while the experiment runs.
  - job_name: quorumlab
    static_configs:
      - targets: ["127.0.0.1:9464"]

  # QUORUMLAB_PUSH_GATEWAY=127.0.0.1:9091; its labels name the experiment.
  - job_name: pushed
    honor_labels: true
    static_configs:
      - targets: ["127.0.0.1:9091"]

  # Ray lists its nodes' addresses in this file.
  - job_name: ray
    file_sd_configs:
      - files: [/tmp/ray/prom_metrics_service_discovery.json]

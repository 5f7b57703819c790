# The same without containers: each machine has a checkout in ~/quorumlab after `make setup`, of the same commit, and the
# two lines of ray.env (see cluster.yaml) in ~/ray.env, which only its owner reads.
cluster_name: quorumlab
provider:
  type: local
  head_ip: 192.0.2.10
  worker_ips: [192.0.2.11, 192.0.2.12]
auth:
  ssh_user: quorumlab
  ssh_private_key: ~/.ssh/id_ed25519
idle_timeout_minutes: 5
head_start_ray_commands:
  - ~/quorumlab/.venv/bin/ray stop
  - set -a && . ~/ray.env && RAY_USAGE_STATS_ENABLED=0 ~/quorumlab/.venv/bin/quorumlab ray start --head --port=6379 --num-cpus=0 --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - ~/quorumlab/.venv/bin/ray stop
  - set -a && . ~/ray.env && ~/quorumlab/.venv/bin/ray start --address=$RAY_HEAD_IP:6379 --num-cpus=2

# Ray on machines of your own, each with Docker and the image, reached over SSH:
#   ray up deployments/ray/cluster.yaml
# On every machine a file that only root reads, /etc/quorumlab/ray.env, has two lines: RAY_AUTH_MODE=token and
# RAY_AUTH_TOKEN=... (openssl rand -hex 32), the same everywhere.
cluster_name: quorumlab
provider:
  type: local
  head_ip: 192.0.2.10
  worker_ips: [192.0.2.11, 192.0.2.12]
auth:
  ssh_user: quorumlab
  ssh_private_key: ~/.ssh/id_ed25519
idle_timeout_minutes: 5
docker:
  image: registry.example.org/quorumlab:0.9.0
  container_name: quorumlab-ray
  pull_before_run: true
  run_options: # no --read-only: `ray up` copies its files into the container
    - --env-file=/etc/quorumlab/ray.env
    - --cap-drop=ALL
    - --security-opt=no-new-privileges
    - --memory=4g
    - --cpus=2
    - --pids-limit=1024
head_start_ray_commands:
  - ray stop
  - RAY_USAGE_STATS_ENABLED=0 quorumlab ray start --head --port=6379 --num-cpus=0 --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - ray stop
  - ray start --address=$RAY_HEAD_IP:6379 --num-cpus=2

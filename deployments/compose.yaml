# All services on one machine. How-to: deployments/README.md
#   docker compose --file deployments/compose.yaml --env-file deployments/compose.env up --detach --build
# Settings that Kubernetes shares are in kubernetes/base/*.env. Ports are published on localhost only, because
# anyone with access to Prefect can run code.
name: quorumlab

x-hardened: &hardened
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  pids_limit: 1024
  restart: unless-stopped
  networks: [inside]

x-ours: &ours
  <<: *hardened
  image: quorumlab:${QUORUMLAB_TAG:-0.9.0}
  user: "10001:10001"
  tmpfs: [/tmp]
  init: true
  mem_limit: 2g
  cpus: 2

x-ray: &ray
  <<: *ours
  tmpfs: ["/tmp:exec"] # Ray's folder of sessions
  shm_size: 1g # its object store
  mem_limit: 4g
  environment: &ray-environment
    RAY_AUTH_MODE: token
    RAY_AUTH_TOKEN: ${RAY_AUTH_TOKEN:?is not set, see compose.env.example}
    HEALTH_URL: http://127.0.0.1:52365/api/local_raylet_healthz

x-client: &client
  PREFECT_API_AUTH_STRING: &password ${PREFECT_AUTH_STRING:?is not set, see compose.env.example}
  MLFLOW_TRACKING_TOKEN: *password
  PGPASSWORD: ${LEDGER_PASSWORD:?is not set, see compose.env.example}

services:
  postgres:
    <<: *hardened
    image: postgres:17-bookworm
    user: "999:999"
    tmpfs: [/tmp]
    shm_size: 256m
    mem_limit: 1g
    cpus: 2
    environment:
      POSTGRES_USER: postgres
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?is not set, see compose.env.example}
      LEDGER_PASSWORD: ${LEDGER_PASSWORD:?is not set, see compose.env.example}
      PREFECT_DATABASE_PASSWORD: ${PREFECT_DATABASE_PASSWORD:?is not set, see compose.env.example}
      MLFLOW_DATABASE_PASSWORD: ${MLFLOW_DATABASE_PASSWORD:?is not set, see compose.env.example}
      DASHBOARD_DATABASE_PASSWORD: ${DASHBOARD_DATABASE_PASSWORD:?is not set, see compose.env.example}
    volumes:
      - postgres:/var/lib/postgresql/data
      - socket:/run/postgresql # under Podman, only root could write to a tmpfs here
      - ./kubernetes/base/databases.sh:/docker-entrypoint-initdb.d/databases.sh:ro
    healthcheck: # over TCP, which opens only after the databases are created
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, postgres]
      interval: 5s
      retries: 12

  prefect:
    <<: *ours
    build:
      context: ..
      dockerfile: deployments/Dockerfile
    command: [python, -m, quorumlab.flows.services.prefect.server_process]
    env_file: kubernetes/base/prefect.env
    environment:
      PREFECT_SERVER_DATABASE_PASSWORD: ${PREFECT_DATABASE_PASSWORD:?is not set, see compose.env.example}
      PREFECT_SERVER_API_AUTH_STRING: *password
      QUORUMLAB_SERVICE_PASSWORD: *password # a login to Prefect counts for MLflow and the dashboard
      PREFECT_UI_API_URL: http://127.0.0.1:4200/api
      PREFECT_SERVER_CORS_ALLOWED_ORIGINS: http://127.0.0.1:4200,http://localhost:4200
    volumes: ["prefect:/prefect"]
    networks: [inside, published]
    ports: ["127.0.0.1:4200:4200"]
    depends_on: {postgres: {condition: service_healthy}}

  mlflow:
    <<: *ours
    command: [python, -m, quorumlab.flows.services.mlflow_server]
    env_file: kubernetes/base/mlflow.env
    environment:
      PGPASSWORD: ${MLFLOW_DATABASE_PASSWORD:?is not set, see compose.env.example}
      QUORUMLAB_SERVICE_PASSWORD: *password
      MLFLOW_SERVER_ALLOWED_HOSTS: mlflow:5000,127.0.0.1:5000,localhost:5000
      MLFLOW_SERVER_CORS_ALLOWED_ORIGINS: http://127.0.0.1:5000,http://localhost:5000
    volumes: ["artifacts:/artifacts"]
    networks: [inside, published]
    ports: ["127.0.0.1:5000:5000"]
    depends_on: {postgres: {condition: service_healthy}}

  register: # runs at every `up`, and replaces the deployments of an earlier project
    <<: *ours
    restart: on-failure:3
    command: [python, -m, quorumlab.flows.services.register, --replace]
    env_file: kubernetes/base/worker.env
    environment: {<<: *client, HEALTH_URL: ""}
    depends_on: {prefect: {condition: service_healthy}}

  worker:
    <<: *ours
    command: [sh, /app/deployments/worker.sh]
    tmpfs: ["/tmp:exec"] # models run in a copy of the project
    env_file: kubernetes/base/worker.env
    environment:
      <<: *client
      RAY_HEAD: ${RAY_HEAD:-}
      RAY_AUTH_MODE: token
      RAY_AUTH_TOKEN: ${RAY_AUTH_TOKEN:?is not set, see compose.env.example}
    shm_size: 512m
    mem_limit: 4g
    stop_grace_period: 1m
    volumes: ["workspace:/workspace", "keys:/keys"]
    depends_on:
      register: {condition: service_completed_successfully}
      mlflow: {condition: service_healthy}

  dashboard:
    <<: *ours
    command: [streamlit, run, /app/deployments/dashboard/app.py]
    env_file: kubernetes/base/dashboard.env
    environment:
      PGPASSWORD: ${DASHBOARD_DATABASE_PASSWORD:?is not set, see compose.env.example}
      QUORUMLAB_SERVICE_PASSWORD: *password
      MLFLOW_TRACKING_TOKEN: *password
      STREAMLIT_SERVER_ALLOWED_HOSTS: ${STREAMLIT_SERVER_ALLOWED_HOSTS:-127.0.0.1 localhost} # against DNS rebinding
    volumes: ["workspace:/workspace:ro"]
    networks: [inside, published]
    ports: ["127.0.0.1:8501:8501"]
    depends_on: {postgres: {condition: service_healthy}}

  # Set COMPOSE_PROFILES=ray and RAY_HEAD=ray-head:6379 in compose.env. Otherwise each worker starts its own Ray.
  ray-head:
    <<: *ray
    profiles: [ray]
    command: [quorumlab, ray, start, --head, --block, --port=6379, --num-cpus=0, --dashboard-agent-listen-port=52365]

  ray-worker:
    <<: *ray
    profiles: [ray]
    command: [ray, start, --block, --address=ray-head:6379, --num-cpus=2, --dashboard-agent-listen-port=52365]
    depends_on: {ray-head: {condition: service_healthy}}

networks:
  inside: {internal: true} # no connections to or from the outside
  published: {}

volumes:
  postgres: {}
  socket: {}
  prefect: {}
  artifacts: {}
  workspace: {}
  keys: {} # signs checkpoints, so it is not in the workspace

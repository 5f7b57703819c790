# One image for Prefect's server and worker, MLflow, the dashboard, Ray. From the checkout:
#   docker build --file deployments/Dockerfile --tag quorumlab:0.9.0 .
# For reproducible builds, pin the base image: --build-arg PYTHON=python@sha256:...
ARG PYTHON=python:3.14-slim-bookworm

FROM ${PYTHON} AS build
WORKDIR /app
COPY requirements-bootstrap.lock requirements.lock pyproject.toml ./
RUN python3 -m venv /opt/uv \
    && /opt/uv/bin/pip install --no-cache-dir --require-hashes -r requirements-bootstrap.lock \
    && python3 -m venv --without-pip /opt/venv \
    && /opt/uv/bin/uv pip sync --no-cache --compile-bytecode --require-hashes --python /opt/venv/bin/python requirements.lock
COPY README.md LICENSE prefect.yaml ./
COPY conf conf
COPY deployments/build_hook.py deployments/work_pool.json deployments/worker.sh deployments/
COPY deployments/ray/quorumlab.sbatch deployments/ray/
COPY deployments/dashboard deployments/dashboard
COPY deployments/package deployments/package
COPY sim_core sim_core
COPY tasks tasks
COPY flows flows
# An editable install keeps a single copy of the code, in /app.
RUN /opt/uv/bin/uv pip install --no-cache --python /opt/venv/bin/python \
        --no-deps --no-build-isolation --editable . \
    && /opt/venv/bin/python -m compileall -q sim_core tasks flows deployments

FROM ${PYTHON}
# `ray up` copies its files into the container with rsync.
RUN apt-get update && apt-get install --yes --no-install-recommends rsync && rm -r /var/lib/apt/lists
# A new volume inherits the owner of its mount point.
RUN useradd --uid 10001 --user-group --no-create-home --home-dir /tmp --shell /usr/sbin/nologin quorumlab \
    && install -d -o 10001 -g 10001 /workspace /artifacts /prefect /keys
COPY --from=build /opt/venv /opt/venv
COPY --from=build /app /app
# Everything is read-only but /tmp and the volumes.
ENV PATH=/opt/venv/bin:$PATH \
    PYTHONUNBUFFERED=1 \
    PYTHONDONTWRITEBYTECODE=1 \
    HOME=/tmp \
    NUMBA_CACHE_DIR=/tmp/numba \
    PREFECT_HOME=/tmp/prefect \
    PREFECT_SERVER_UI_STATIC_DIRECTORY=/tmp/prefect-ui \
    QUORUMLAB_WORKSPACE=/workspace \
    DO_NOT_TRACK=true \
    PREFECT_SERVER_ANALYTICS_ENABLED=false \
    PREFECT_SERVER_UI_SHOW_PROMOTIONAL_CONTENT=false \
    RAY_USAGE_STATS_ENABLED=0 \
    RAY_USAGE_STATS_REPORT_URL="" \
    MLFLOW_DISABLE_TELEMETRY=true \
    MLFLOW_MODEL_CATALOG_URI="" \
    MLFLOW_SERVER_ENABLE_JOB_EXECUTION=false \
    GX_ANALYTICS_ENABLED=false
WORKDIR /app
USER 10001:10001
# Each service sets HEALTH_URL. Without it, the check always passes.
HEALTHCHECK --interval=10s --timeout=5s --start-period=180s --retries=3 \
    CMD ["python", "-I", "-S", "-c", "import os, urllib.request as u; a = os.environ.get('HEALTH_URL'); a and u.urlopen(a, timeout=4)"]
CMD ["quorumlab", "--help"]

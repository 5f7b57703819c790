#!/bin/sh
# Prefect's worker. If RAY_HEAD is set, the container joins that cluster as a node without CPUs,
# because a Ray driver must run on a node.
set -eu
if [ -n "${RAY_HEAD:-}" ]; then
    ray start --address="$RAY_HEAD" --num-cpus=0
    export QUORUMLAB_OVERRIDES="${QUORUMLAB_OVERRIDES:-} executor=ray_cluster executor.address=$RAY_HEAD"
fi
exec prefect worker start --pool quorumlab --type process --with-healthcheck

#!/bin/sh
# Prefect's worker. If RAY_HEAD is set, the container joins that cluster as a node without CPUs,
# because a Ray driver must run on a node.
#
# A new head does not accept the nodes of the previous one. So the container ends when its node
# ends, and joins again when it is restarted. Otherwise it would stay healthy, and fail every flow.
set -eu
if [ -n "${RAY_HEAD:-}" ]; then
    trap 'exit 1' TERM # the first process of a container ignores signals without a handler
    log=$(mktemp)
    {
        ray start --block --address="$RAY_HEAD" --num-cpus=0 >"$log" 2>&1 || cat "$log" >&2
        echo "This container is not a node of the Ray cluster at $RAY_HEAD, so it ends." >&2
        kill $$
    } &
    until grep --quiet "Ray runtime started" "$log"; do sleep 1; done
    export QUORUMLAB_OVERRIDES="${QUORUMLAB_OVERRIDES:-} executor=ray_cluster executor.address=$RAY_HEAD"
fi
exec prefect worker start --pool quorumlab --type process --with-healthcheck

#!/bin/bash
# Runs one experiment on Ray in a SLURM allocation. Before the time limit it stops, queues itself again,
# and later resumes. In the project's folder, with quorumlab's environment active:
#   sbatch --nodes=4 --cpus-per-task=32 --time=4:00:00 quorumlab.sbatch NAME +study=example
# NAME is the experiment's name. The rest goes to `quorumlab run`.
#SBATCH --job-name=quorumlab
#SBATCH --ntasks-per-node=1
#SBATCH --signal=B:USR1@120
#SBATCH --requeue
#SBATCH --open-mode=append
set -euo pipefail

if [[ ! ${1:-} =~ ^[A-Za-z0-9][A-Za-z0-9_-]*$ || -z ${SLURM_JOB_ID:-} ]]; then
    echo "usage: sbatch [OPTIONS] quorumlab.sbatch NAME [ARGUMENTS OF quorumlab run]" >&2
    exit 2
fi
name=$1 restarts=${SLURM_RESTART_COUNT:-0} max_restarts=${QUORUMLAB_MAX_RESTARTS:-20}
shift
for word in "$@"; do
    [[ $word != workspace=* ]] || export QUORUMLAB_WORKSPACE=${word#workspace=}
done

is_out_of_time=false driver=
trap 'is_out_of_time=true; [[ -z $driver ]] || kill -TERM "$driver" 2>/dev/null || true' USR1 # it may have ended
export RAY_TMPDIR=/tmp/ray-$SLURM_JOB_ID
clean_up() {
    kill $(jobs -p) 2>/dev/null || true
    srun --overlap --ntasks="$SLURM_JOB_NUM_NODES" rm -rf "$RAY_TMPDIR" 2>/dev/null || rm -rf "$RAY_TMPDIR" || true
}
trap clean_up EXIT

# Other jobs may share the nodes: a token, ports and a folder of our own keep the clusters apart.
free_ports='import socket; print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in "ab"]))'
read -r port client_port < <(python -c "$free_ports")
RAY_AUTH_TOKEN=$(python -c 'import secrets; print(secrets.token_hex(32))')
export RAY_AUTH_TOKEN RAY_AUTH_MODE=token
address=$(hostname):$port
common=(--object-store-memory=200000000 --min-worker-port=0 --max-worker-port=0 --dashboard-agent-listen-port=0)

# Ray would count the whole machine's CPUs and memory.
cpus=${SLURM_CPUS_PER_TASK:-$SLURM_CPUS_ON_NODE}
memory_mb=${SLURM_MEM_PER_NODE:-$((${SLURM_MEM_PER_CPU:-0} * cpus))}
offer=(--num-cpus="$cpus")
# Ray itself and the driver need memory too: 2 GB, or a quarter of a small job's.
reserve_mb=${QUORUMLAB_RESERVE_MB:-$((memory_mb < 8192 ? memory_mb / 4 : 2048))}
((memory_mb == 0)) || offer+=(--memory=$(((memory_mb - reserve_mb) << 20)))

quorumlab ray start --head --port="$port" --ray-client-server-port="$client_port" \
    --num-cpus=0 --include-dashboard=false "${common[@]}" >/dev/null
srun --ntasks="$SLURM_JOB_NUM_NODES" --cpus-per-task="$cpus" --kill-on-bad-exit=0 \
    quorumlab ray start --block --address="$address" "${offer[@]}" "${common[@]}" &>>"slurm-$SLURM_JOB_ID-ray.out" &

# `resume` uses the stored model, whatever has been edited while the job was waiting.
export RAY_ADDRESS=$address
if ((restarts > 0)) && quorumlab status "$name" >/dev/null 2>&1; then
    quorumlab resume "$name" &
else
    quorumlab run executor=ray_cluster executor.wait_seconds=300 experiment.name="$name" "$@" &
fi
driver=$!
if $is_out_of_time; then
    echo "The time was up before the experiment began. Raise --time." >&2
    exit 1
fi

# Bash can lose the exit code if a signal interrupts `wait`, so wait only once the driver has ended.
while kill -0 "$driver" 2>/dev/null; do sleep 1 || true; done # a signal may end `sleep`
trap '' USR1
code=0
wait "$driver" || code=$?
if $is_out_of_time; then
    if ((code > 128 && restarts < max_restarts)); then
        scontrol requeue "$SLURM_JOB_ID"
    elif ((code > 128)); then
        echo "Not finished after $restarts restarts. Submit the job again to continue." >&2
    fi
fi
exit "$code"

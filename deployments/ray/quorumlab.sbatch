#!/bin/bash
# Runs one experiment in a SLURM job, like `quorumlab run executor=slurm`. But it checks nothing before,
# and takes your files as they are when the job begins. With quorumlab's environment active:
#   sbatch --nodes=4 --cpus-per-task=32 --time=4:00:00 quorumlab.sbatch NAME +study=example
# NAME is the experiment's name. The rest goes to `quorumlab run`.
#SBATCH --job-name=quorumlab
#SBATCH --signal=B:USR1@120
#SBATCH --requeue
#SBATCH --no-kill
#SBATCH --open-mode=append
set -euo pipefail

if [[ ! ${1:-} =~ ^[A-Za-z0-9][A-Za-z0-9_-]*$ || -z ${SLURM_JOB_ID:-} ]]; then
    echo "usage: sbatch [OPTIONS] quorumlab.sbatch NAME [ARGUMENTS OF quorumlab run]" >&2
    exit 2
fi
for word in "$@"; do
    [[ $word != workspace=* ]] || export QUORUMLAB_WORKSPACE=${word#workspace=}
done
exec quorumlab job "$@"

"""Run an experiment as a SLURM job: submit it, follow it, and use its nodes.

One job runs a whole experiment, with its own driver. Take this command as an example:

    quorumlab run +study=big executor=slurm 'executor.sbatch=--nodes=4 --time=4:00:00'

1. On the login host, the command checks and plans the experiment as usual, so that mistakes are
   reported before the job waits in the queue.
2. `submit.py` stores the project's version and the settings, and calls `sbatch`. Later edits
   of the project do not affect the job. `memory.py` adds a memory request if the site's default
   is too small.
3. The job runs `quorumlab job FOLDER` (`flows/cli/commands/job/running.py`). On one node, `allocation.py`
   chooses worker processes. On several nodes, `allocation.py` starts a private Ray cluster, and
   `node.py` keeps Ray running on each node.
4. A minute before the time limit, SLURM sends a signal. The job stops its runs and requeues itself.
   It does not requeue if it held the workspace's lock but stored nothing during the whole
   allocation, or if it has been restarted 20 times. `flows/cli/commands/job/running.py` makes this decision
   and prints the reason.
5. With `executor.jobs`, the job also submits an array of small jobs, which join its Ray cluster
   (`array.py`).
6. Meanwhile `quorumlab status` on the login host prints the job's status (`status.py`).

Only one host can use a workspace at a time, because on some file systems locks are local to each
host. The jobs of a workspace therefore run one after another, and the login host and a job
communicate through plain files (`jobs.py`) instead of the ledger. `client.py` calls SLURM's commands.
"""

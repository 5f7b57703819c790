"""Run an experiment as a SLURM job: submit it, follow it, and use its nodes.

One job runs a whole experiment, with its own driver. With

    quorumlab run +study=big executor=slurm 'executor.sbatch=--nodes=4 --time=4:00:00'

1. On the login host, the command checks and plans the experiment as usual, so that a mistake shows
   before any wait in the queue.
2. `submit.py` stores the project's version and the settings, and calls `sbatch`. Later edits of the
   project do not reach the job. `memory.py` adds a request for memory if the site's default is too small.
3. The job runs `quorumlab job FOLDER` (`flows/cli/commands/job.py`). `allocation.py` gives it worker
   processes on one node, or a Ray of its own on several, which `node.py` keeps running on each.
4. A minute before the time limit, SLURM sends a signal. The job stops its runs. It queues itself again,
   unless it has had the workspace and stored nothing in the whole allocation, or has been restarted 20
   times. `flows/cli/commands/job.py` decides that, and says why.
5. With `executor.jobs`, the job also submits an array of small jobs, which join its Ray (`array.py`).
6. Meanwhile `quorumlab status` on the login host prints how the job stands (`status.py`).

A workspace belongs to one host at a time, because some file systems keep locks to each host. So
the jobs of a workspace run one after another, and the login host and a job talk through plain files
(`jobs.py`), and not through the ledger. `client.py` calls SLURM's commands.
"""

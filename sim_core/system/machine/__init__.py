"""The host that this program runs on.

`operating_system` says how many processors and how much memory a process may use, also in a
container or a SLURM job. `worker_environment` limits a worker to one thread. `forked` is the handle
of a child that a fork server has started. `fault_points` names the places where tests let the
program die or run out of disk.
"""

"""Start quorumlab's own child processes, such as workers and MLflow's publisher.

`child_process` runs a module, as a fork of a prepared process if possible (`fork_servers`).
`prepared_pool` uses such processes to call slow libraries.
"""

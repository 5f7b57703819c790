"""Get the runs of a plan simulated: in batches, on workers, and in spite of crashes.

The *driver* is the process of the command. It plans, hands out work, and alone writes the ledger. A
*worker* is a process that simulates, and stores nothing, so it may be killed at any time. A *batch*
is a list of runs that one worker gets at once. An *executor* provides the workers. None of this
changes a result.

`tasks/simulate.py` has the loop that uses this package. Where each thing is decided, in the order
of events:

    which runs come next in a study          rounds; what the ledger has already: stored_progress
    which executor, and how many workers     open_executor, capacity, late_ray
    which runs form the next batch           schedule; limited by room, batches and early_failure
    a thread for each batch                  orchestrator, batch_context
    claim, resume, and retry after a death   simulate_batch; find_warm_ups, shared_runs
    whether runs may share a warm-up         followers, check_warm_up
    store what the worker sends              batch_segments, deliver_outputs
    what the user sees meanwhile             heartbeats, workload, unfinished_runs, failures

The executors implement `executor.Executor`:

    in the driver itself    inline_executor
    in child processes      process_executor, worker_process
    on Ray                  ray_executor, which has a map of the other modules for Ray

For example, a sweep of 200 runs on 2 cores gets two worker processes. Three batches are *in
flight*, so that a worker finds the next one waiting. Each has a thread in the driver, which claims
its runs, sends them to a worker, and passes the segments that come back to the ledger's writer.
"""

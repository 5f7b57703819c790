"""Simulate the runs of a plan in batches on workers, and recover from crashes.

The *driver* is the process of the command. It plans the runs and distributes the work, and only the
driver writes to the ledger. A *worker* is a process that simulates runs. It stores nothing, so it
may be killed at any time. A *batch* is a list of runs that one worker gets at once. An *executor*
(`tasks/executors`) provides the workers. Results do not depend on the choice of executor, worker or batch.

`tasks/stages/simulate.py` contains the main loop that uses this package. These are the modules, in the
order in which they are used:

    choose the next runs of a study          rounds; stored_progress finds the stored results
    let leaders go before their followers    warm_ups/
    form the next batch                      schedule; limited by room, batches and early_failure
    start a thread for each batch            orchestrator, batch_context
    claim, resume, and retry after a crash   simulate_batch, shared_runs
    store the worker's results               batch_segments, deliver_outputs
    report progress to the user              workload, unfinished_runs, failures

For example, a sweep of 200 runs on 2 cores gets two worker processes. Three batches are *in flight*
(submitted but not ended), so that a batch is already waiting when a worker becomes free. Each batch
has a thread in the driver. The thread claims the batch's runs, sends them to a worker, and passes
the returned segments to the ledger's writer.
"""

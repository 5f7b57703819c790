"""Executors provide the workers that simulate batches. None of them has access to the ledger.

`open_executor.py` chooses one, and `capacity.py` says how many workers fit on this machine. Each
implements `Executor` of `executor.py`, and all give the same results:

    in the driver itself    inline_executor.py
    in child processes      process_executor.py, with worker_process.py
    on Ray                  ray/; late_ray.py moves a sweep there once that pays off

In every worker, `heartbeats.py` simulates the batch and reports which run is executing.
"""
